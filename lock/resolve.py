"""Resolve pyproject.toml into hash-locked requirement files without index addresses.

core.txt is what `make up` installs, build.txt the build backend, test.txt what `make test` adds, site.txt
what builds the manual. party.txt is core.txt without the packages that only running a model needs. The tests
drive a browser by themselves, so the driver that one of their packages asks for is left out. templates.txt is
written by hand.

The locks of the extras that an approver may need go into the package, so that Mythos can name them in its advice.
"""

import subprocess
import sys
import tomllib
from pathlib import Path

HERE = Path(__file__).parent
PROJECT = tomllib.loads((HERE.parent / "pyproject.toml").read_text(encoding="utf-8"))
EXTRA_LOCKS = HERE.resolve().parent / "src" / "mythos" / "_base" / "locks"
FOR_MODELS = ("apsw", "huggingface-hub", "llguidance", "numpy", "pillow", "xllamacpp")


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


if __name__ == "__main__":
    core = PROJECT["project"]["dependencies"]
    compile_lock("core", core)
    compile_lock("party", [one for one in core if not one.startswith(FOR_MODELS)], "core.txt")
    compile_lock("build", [*PROJECT["build-system"]["requires"], "editables"], "core.txt")
    compile_lock("test", PROJECT["project"]["optional-dependencies"]["test"], "core.txt")
    compile_lock("site", PROJECT["dependency-groups"]["site"], "core.txt")
    for extra in ("attestation", "pkcs11"):
        compile_lock(extra, PROJECT["project"]["optional-dependencies"][extra], "core.txt", EXTRA_LOCKS)
