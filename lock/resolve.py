"""Resolve pyproject.toml into hash-locked requirement files without index addresses.

core.txt is what `make up` installs, build.txt the build backend, and site.txt what builds the manual. `make test`
adds test.txt and light-extras.txt. party.txt is core.txt without the packages that only running a model needs.
The tests drive a browser by themselves, so the driver that one of their packages asks for is left out.
templates.txt and extras.txt are written by hand.

The locks of the extras that an approver may need go into the package, so that Mythos can name them in its advice.
"""

import re
import subprocess
import sys
import tomllib
from pathlib import Path

HERE = Path(__file__).parent
PROJECT = tomllib.loads((HERE.parent / "pyproject.toml").read_text(encoding="utf-8"))
EXTRA_LOCKS = HERE.resolve().parent / "src" / "mythos" / "_base" / "locks"
FOR_MODELS = ("apsw", "huggingface-hub", "llguidance", "numpy", "pillow", "xllamacpp")
LIGHT_EXTRAS = ("attestation", "data", "mcp", "oidc", "place", "scim", "screening", "synthesis")
"""The extras that `make test` installs. None of them needs PyTorch or Ray."""
FOR_TESTS_OF_LIGHT_EXTRAS = ("omne-attest", "openpyxl", "scim2-client", "scim2-tester")


def compile_lock(
    name: str, requirements: list[str], constraint: str | None = None, folder: Path = HERE
) -> None:
    """Write FOLDER/NAME.txt from a list of requirements."""
    source = HERE / f".{name}.in"
    lines = [f"-c {constraint}", *requirements] if constraint else requirements
    source.write_text("\n".join(lines) + "\n", encoding="utf-8")
    try:
        subprocess.run(
            [
                sys.executable, "-m", "piptools", "compile", "--quiet", "--generate-hashes", "--strip-extras",
                "--unsafe-package", "playwright", "--unsafe-package", "greenlet", "--no-header",
                "--no-annotate", "--no-emit-index-url", "--no-emit-find-links",
                "--no-emit-trusted-host", "--output-file", str(folder / f"{name}.txt"), source.name,
            ],
            check=True,
            cwd=HERE,
        )  # fmt: skip
    finally:
        source.unlink()


def compile_light_extras() -> None:
    """Write light-extras.txt with the versions of extras.txt, so that `make test-all` replaces no package."""
    extras = PROJECT["project"]["optional-dependencies"]
    requirements = list(FOR_TESTS_OF_LIGHT_EXTRAS)
    for extra in LIGHT_EXTRAS:
        requirements += [package for package in extras[extra] if not package.startswith("mythos-hub")]

    names = {re.split("[<>=]", requirement)[0] for requirement in requirements}
    all_pins = (HERE / "extras.txt").read_text(encoding="utf-8").splitlines()
    pins = [pin for pin in all_pins if pin.partition("==")[0] in names]
    compile_lock("light-extras", ["-c test.txt", *requirements, *pins], "core.txt")


if __name__ == "__main__":
    core = PROJECT["project"]["dependencies"]
    compile_lock("core", core)
    compile_lock("party", [one for one in core if not one.startswith(FOR_MODELS)], "core.txt")
    compile_lock("build", [*PROJECT["build-system"]["requires"], "editables"], "core.txt")
    compile_lock("test", PROJECT["project"]["optional-dependencies"]["test"], "core.txt")
    compile_light_extras()
    compile_lock("site", PROJECT["dependency-groups"]["site"], "core.txt")
    for extra in ("attestation", "pkcs11"):
        compile_lock(extra, PROJECT["project"]["optional-dependencies"][extra], "core.txt", EXTRA_LOCKS)
