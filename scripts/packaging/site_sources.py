"""Collects the manual for MkDocs, and writes its configuration.

usage: site_sources.py ROOT DIRECTORY

Files keep their paths in the repository, so that the same links work in both. The navigation is
that of docs/README.md, which must therefore list every page.
"""

import json
import os
import re
import shutil
import sys
from pathlib import Path

_LINK = re.compile(r"\[([^]]*)\]\(([^):#]+)[^):]*\)")
_INDEX = Path("docs/README.md")


def _links(page: Path, text: str) -> list[tuple[str, Path]]:
    found = _LINK.findall(text)
    return [(title, Path(os.path.normpath(page.parent / target))) for title, target in found]


def _collect(root: Path, target: Path) -> None:
    """Copies the index and everything that can be reached from it."""
    pending = [_INDEX]
    while pending:
        path = pending.pop()
        if (target / path).exists() or not (root / path).is_file():
            continue
        (target / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(root / path, target / path)
        if path.suffix == ".md":
            pending += [link for _, link in _links(path, (root / path).read_text())]


def _navigation(root: Path) -> list[object]:
    sections: list[object] = [{"Overview": "README.md"}, {"Contents": str(_INDEX)}]
    listed = {_INDEX}
    for section in (root / _INDEX).read_text().split("\n## ")[1:]:
        title, _, text = section.partition("\n")
        pages = [(name, path) for name, path in _links(_INDEX, text) if path.suffix == ".md"]
        sections.append({title: [{name: str(path)} for name, path in pages]})
        listed |= {path for _, path in pages}
    for page in (root / "docs").rglob("*.md"):
        if page.parent.name != "decisions" and page.relative_to(root) not in listed:
            sys.exit(f"error: {_INDEX} does not list {page.relative_to(root)}")
    return sections


def main() -> None:
    root, target = map(Path, sys.argv[1:])
    _collect(root, target / "pages")
    for page in (root / "docs/decisions").glob("*.md"):
        if not (target / "pages" / page.relative_to(root)).exists():
            sys.exit(f"error: no page links to {page.relative_to(root)}")
    features = ["content.code.copy", "navigation.footer", "search.highlight"]
    configuration = {
        "site_name": "Quoin",
        "docs_dir": "pages",
        "nav": _navigation(root),
        # Without web fonts, the site loads nothing from other hosts.
        "theme": {"name": "material", "font": False, "features": features},
        "markdown_extensions": ["pymdownx.superfences", {"toc": {"permalink": True}}],
        "validation": {"anchors": "warn", "unrecognized_links": "warn", "absolute_links": "warn"},
    }
    (target / "mkdocs.yml").write_text(json.dumps(configuration))


if __name__ == "__main__":
    main()
