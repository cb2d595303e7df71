"""Build the guest from a pod's values, a recipe and the release in dist, and print its expected registers.

make guest VALUES=values.yaml RECIPE=recipe.json OUT=guest

mkosi and every tool that it runs come from the pinned packages. They run without a network, in a sandbox
whose paths, user and variables are fixed. So nothing of this machine reaches the disk, and the same inputs
give the same bytes.
"""

from __future__ import annotations

import argparse
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final

import firmware
import packages

from mythos.engines.cell.installation import examine
from mythos.errors import MythosError
from mythos.operations.grants import read_recipe

HERE: Final = Path(__file__).resolve().parent
ROOT: Final = HERE.parents[1]
CACHE: Final = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "mythos" / "guest"

GUEST_PYTHON: Final = "3.13"
GUEST_PLATFORMS: Final = [f"manylinux_2_{glibc}_x86_64" for glibc in range(41, 16, -1)] + [
    "manylinux2014_x86_64"
]
WHEEL_LOCKS: Final = (
    ROOT / "lock" / "core.txt",
    ROOT / "src" / "mythos" / "_base" / "locks" / "attestation.txt",
)

_IN_SANDBOX: Final = f"""
cd /packages
mkdir -p dists/{packages.RELEASE}/main/binary-amd64
apt-ftparchive packages . > dists/{packages.RELEASE}/main/binary-amd64/Packages
mkosi --directory /build/recipe --output-directory /build/out --workspace-directory /build/work "$@" build
"""


def build(values: Path, recipe: Path, out: Path) -> None:
    """Write measured.env, guest.raw, guest.efi, guest.fd and expected.json into the folder `out`."""
    pod_write = [sys.executable, "-m", "mythos", "pod", "write", values, "--recipe", recipe, "--out", out]
    (out / "measured.env").unlink(missing_ok=True)
    subprocess.run(pod_write, stdout=subprocess.DEVNULL, check=True)
    if not (out / "measured.env").exists():
        sys.exit(
            f"{values} names container images, so it describes a pod under Kata, which is not built here."
        )
    configuration = (out / "measured.env").read_bytes()

    with tempfile.TemporaryDirectory(dir=out, prefix="building-") as folder:
        work = Path(folder)
        work.chmod(0o700)  # a shared folder would pass its setgid bit on to the guest's folders

        print("Collecting the engine, the wheels and Debian's packages ...", file=sys.stderr)
        copy_tree(HERE, work / "recipe")
        extra = work / "recipe" / "mkosi.extra"
        copy_engine(recipe, extra)
        (extra / "etc" / "mythos").mkdir(parents=True, exist_ok=True)
        (extra / "etc" / "mythos" / "measured.env").write_bytes(configuration)
        collect_wheels(work / "recipe" / "wheels")
        [mythos] = (ROOT / "dist").glob("mythos_hub-*.whl")
        shutil.copy(mythos, work / "recipe" / "wheels")
        unpack_tools(work)
        (out / "guest.fd").write_bytes(firmware.pinned(CACHE, work / "firmware"))

        print(f"Building the disk; mkosi writes to {out / 'build.log'} ...", file=sys.stderr)
        run_mkosi(work, f"mythos.measured={hashlib.sha256(configuration).hexdigest()}", out / "build.log")
        for name in ("guest.raw", "guest.efi"):
            (work / "out" / name).replace(out / name)

    subprocess.run([*pod_write, "--disk", out / "guest.raw"], check=True)


def copy_tree(source: Path, target: Path) -> None:
    """Copy only what a recipe's digest covers: names, contents, links, and whether a file is a program."""
    target.parent.mkdir(parents=True, exist_ok=True)

    if source.is_symlink():
        target.symlink_to(source.readlink())
    elif source.is_dir():
        target.mkdir()
        for child in sorted(source.iterdir()):
            if child.name != "__pycache__":
                copy_tree(child, target / child.name)
    else:
        shutil.copyfile(source, target)
        target.chmod(0o755 if source.stat().st_mode & 0o100 else 0o644)


def copy_engine(recipe_file: Path, root: Path) -> None:
    """Copy the files of the recipe's server from this machine to the same paths in the guest."""
    recipe = read_recipe(recipe_file)
    if examine(recipe.files, image=recipe.image).digest != recipe.digest:
        sys.exit(f"This machine's {', '.join(recipe.files)} do not have the digest that {recipe_file} names.")

    for name in recipe.files:
        # A link among the files that are already copied must not lead this one onto the guest's programs.
        target = (root / name.lstrip("/")).resolve()
        if root / "opt" not in target.parents:
            sys.exit(f"The guest takes a server from /opt alone, and the recipe names {name}.")

        copy_tree(Path(name), target)


def collect_wheels(folder: Path) -> None:
    """Collect what Mythos needs for the guest's Python, each wheel by its hash. The cache comes first."""
    download = [sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check"]
    download += ["--no-deps", "--require-hashes", "--only-binary=:all:", f"--python-version={GUEST_PYTHON}"]
    download += [f"--platform={name}" for name in GUEST_PLATFORMS]

    for lock in WHEEL_LOCKS:
        from_cache = [*download, "-r", lock, "--no-index", "--find-links", CACHE, "--dest", folder]
        if subprocess.call(from_cache, stderr=subprocess.DEVNULL):
            subprocess.run([*download, "-r", lock, "--dest", CACHE], check=True)
            subprocess.run(from_cache, check=True)


def unpack_tools(work: Path) -> None:
    """Unpack the pinned packages as the sandbox's root, and keep their files as the guest's only source."""
    tools = work / "tools"
    (work / "packages").mkdir()

    for package in packages.download_all(CACHE):
        shutil.copy(package, work / "packages")
        subprocess.run(["dpkg-deb", "--extract", package, tools], check=True)

    # mkosi looks its user up.
    (tools / "etc" / "passwd").write_text("builder:x:1000:1000::/build:/bin/sh\n", encoding="utf-8")


def run_mkosi(work: Path, kernel_argument: str, log: Path) -> None:
    """Run mkosi in the sandbox. It leaves its files in the folder `out` of `work`."""
    (work / "work").mkdir()
    (work / "temporary").mkdir()

    sandbox = [
        "bwrap",
        "--unshare-all",
        "--die-with-parent",
        "--uid",
        "1000",
        "--gid",
        "1000",
        "--cap-drop",
        "ALL",
    ]
    sandbox += ["--bind", work / "tools", "/", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp"]  # noqa: S108
    sandbox += ["--bind", work, "/build", "--bind", work / "packages", "/packages"]
    sandbox += ["--bind", work / "temporary", "/var/tmp", "--hostname", "builder"]  # noqa: S108
    sandbox += ["--clearenv", "--setenv", "PATH", "/usr/sbin:/usr/bin", "--setenv", "HOME", "/build"]
    command = ["sh", "-ec", _IN_SANDBOX, "sh", f"--kernel-command-line={kernel_argument}"]

    with log.open("wb") as output:
        status = subprocess.call([*sandbox, *command], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    if status:
        sys.exit(f"The build failed. The end of {log} says why.")


def main() -> None:
    """Check the arguments and the machine, and build."""
    parser = argparse.ArgumentParser(usage="make guest VALUES=FILE RECIPE=FILE OUT=FOLDER")
    for name in ("values", "recipe", "out"):
        parser.add_argument(f"--{name}", required=True)
    arguments = vars(parser.parse_args())

    if missing := [name.upper() for name, value in arguments.items() if not value]:
        parser.error(f"{' and '.join(missing)} must be given")
    if missing := [program for program in ("bwrap", "dpkg-deb") if not shutil.which(program)]:
        sys.exit(f"The build needs {' and '.join(missing)}, from Debian's packages bubblewrap and dpkg.")

    os.umask(0o022)
    try:
        build(**{name: Path(value).expanduser().resolve() for name, value in arguments.items()})
    except MythosError as error:
        sys.exit(str(error))
    except subprocess.CalledProcessError as error:
        sys.exit(error.returncode)  # the program has said why


if __name__ == "__main__":
    main()
