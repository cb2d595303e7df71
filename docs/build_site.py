"""Build the manual into build/site, with search; fail on a broken link or a page that the menu lacks.

The pages are written to be read in the repository too. So they are first copied, with the three that live
outside docs/, and links to other files of the repository become the files' paths.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from markdown_it import MarkdownIt

from mythos import __version__

DOCS = Path(__file__).resolve().parent
ROOT = DOCS.parent
BUILD = ROOT / "build"
CONFIG = DOCS / "zensical.toml"
PAGES = {
    path: path.relative_to(DOCS) for path in DOCS.rglob("*") if path.suffix in {".md", ".png", ".svg", ".css"}
} | {
    ROOT / "SECURITY.md": Path("design/security.md"),
    ROOT / "CHANGELOG.md": Path("reference/changelog.md"),
    ROOT / "bench" / "README.md": Path("reference/benchmarks.md"),
}
"""Each file of the site, and its place there."""

LINK = re.compile(r"\[([^\[\]]*)\]\(([^)#\s:]+)(#[^)]*)?\)")


def relinked(page: Path) -> str:
    """Return a page's text with its links as the site needs them."""

    def link(found: re.Match[str]) -> str:
        target = (page.parent / found[2]).resolve()
        if target in PAGES:
            return f"[{found[1]}]({os.path.relpath(PAGES[target], PAGES[page].parent)}{found[3] or ''})"
        return f"{found[1]} (`{target.relative_to(ROOT)}`)"

    return LINK.sub(link, page.read_text(encoding="utf-8"))


def misread(page: Path) -> bool:
    """Whether the site finds other blocks in a page than CommonMark does, as in a list indented by two."""
    name = PAGES[page].with_name("index.md") if PAGES[page].name == "README.md" else PAGES[page]
    html = (BUILD / "site" / name.with_suffix(".html")).read_text(encoding="utf-8")
    built = html.partition("<article")[2].partition("</article>")[0]
    meant = MarkdownIt().enable("table").render(page.read_text(encoding="utf-8"))
    return any(built.count(tag) != meant.count(tag) for tag in ("<pre", "<table", "<li>"))


def git(*arguments: str) -> str:
    """Return what git prints, which is nothing outside a clone."""
    if not shutil.which("git"):
        return ""
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True).stdout.strip()


def source_note() -> str:
    """Name the commit for the foot of each page, with a link to the code if it was cloned from the web."""
    commit = git("rev-parse", "--short", "HEAD")
    note = f"Mythos {__version__}, commit {commit}" if commit else f"Mythos {__version__}"

    # A user name or token before the host must not be published.
    origin = re.fullmatch(r"https://(?:[^/]*@)?([\w.:/-]+?)(?:\.git)?", git("remote", "get-url", "origin"))
    return f'{note}. <a href="https://{origin[1]}">Source code</a>' if origin else note


def main() -> None:
    """Copy the pages and build them."""
    pages, menu = [page for page in PAGES if page.suffix == ".md"], CONFIG.read_text(encoding="utf-8")
    listed = [page for page in pages if not page.match("decisions/0*")]
    if lacking := [str(PAGES[page]) for page in listed if f'"{PAGES[page]}"' not in menu]:
        sys.exit(f"docs/zensical.toml lacks {', '.join(lacking)}")
    shutil.rmtree(BUILD / "pages", ignore_errors=True)
    for source, place in PAGES.items():
        target = BUILD / "pages" / place
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(relinked(source).encode() if source.suffix == ".md" else source.read_bytes())
    config = menu.replace("{version}", __version__).replace("{source}", source_note())
    (BUILD / CONFIG.name).write_text(config, encoding="utf-8")
    if subprocess.call([sys.executable, "-m", "zensical", "build", "--clean", "--strict"], cwd=BUILD):
        sys.exit(1)
    if wrong := [str(page.relative_to(ROOT)) for page in pages if misread(page)]:
        sys.exit(f"put an empty line before each block, and indent by four in lists: {', '.join(wrong)}")


if __name__ == "__main__":
    main()
