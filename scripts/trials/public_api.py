"""Reduces symbol graphs to one line per declaration, and compares them with a release's."""

import argparse
import json
import re
import sys
from pathlib import Path
from typing import Any

Symbol = dict[str, Any]

REQUIREMENT = "required: "
# The compiler infers these, so they differ between toolchains.
INFERRED_PROTOCOLS = {"Swift.BitwiseCopyable", "Swift.SendableMetatype"}


class PublicAPI:
    """The declarations in a directory with one subdirectory of symbol graphs per module."""

    def __init__(self, directory: Path) -> None:
        self._symbols: dict[str, Symbol] = {}
        self._paths: dict[str, str] = {}
        self._relationships: list[dict[str, str]] = []
        for file in sorted(directory.glob("*/*.symbols.json")):
            graph = json.loads(file.read_text())
            # A@B.symbols.json holds A's extensions of B's types.
            module = file.name.split(".")[0].split("@")[-1]
            self._relationships += graph["relationships"]
            for symbol in graph["symbols"]:
                identifier = symbol["identifier"]["precise"]
                self._symbols[identifier] = symbol
                self._paths[identifier] = ".".join([module, *symbol["pathComponents"]])
        self._renamed = {
            self._paths[identifier]: self._declaration(symbol).partition(" = ")[2]
            for identifier, symbol in self._symbols.items()
            if symbol["kind"]["identifier"] == "swift.typealias"
            and any("renamed" in entry for entry in symbol.get("availability", []))
        }
        # KeyValueClient re-exports this type, which it used to declare.
        moved = "ServiceAddressDefinition"
        self._renamed[f"KeyValueClient.{moved}"] = f"AddressDefinition.{moved}"

    def lines(self) -> set[str]:
        lines = {
            self._line(identifier)
            for identifier, symbol in self._symbols.items()
            if symbol["kind"]["identifier"] != "swift.extension"
        }
        defaulted = {
            item["target"]
            for item in self._relationships
            if item["kind"] == "defaultImplementationOf"
        }
        for item in self._relationships:
            source = item["source"]
            target = self._paths.get(item["target"], item.get("targetFallback"))
            if source not in self._paths:
                continue
            if item["kind"] in ("conformsTo", "inheritsFrom") and target not in INFERRED_PROTOCOLS:
                lines.add(f"{self._paths[source]} conforms to {target}")
            if item["kind"] == "requirementOf" and source not in defaulted:
                lines.add(REQUIREMENT + self._line(source))
        return lines

    def breaking_changes(self, released: list[str]) -> list[str]:
        current = {self._with_new_names(line) for line in self.lines()}
        expected = {self._with_new_names(line): line for line in released}
        changes = [
            f"removed or changed: {original}"
            for line, original in expected.items()
            if line not in current and not line.startswith(REQUIREMENT)
        ]
        known = {line.split()[0] for line in expected}
        for line in sorted(current - expected.keys()):
            if line.startswith(REQUIREMENT) and line.split()[1].rpartition(".")[0] in known:
                changes.append(f"newly {line}")
        return changes

    def _line(self, identifier: str) -> str:
        name = self._paths[identifier].partition("(")[0]
        return f"{name} {self._declaration(self._symbols[identifier])}"

    def _declaration(self, symbol: Symbol) -> str:
        """Omits the symbol's own name and internal parameter names, and qualifies type names."""
        text = ""
        for fragment in symbol["declarationFragments"]:
            if path := self._paths.get(fragment.get("preciseIdentifier")):
                text = re.sub(r"(\w+\.)+$", "", text) + path
            elif fragment["kind"] in ("identifier", "internalParam"):
                text = text.rstrip()
            else:
                text += fragment["spelling"]
        # A caller depends only on the existence of a default argument.
        if symbol["kind"]["identifier"] != "swift.typealias":
            text = re.sub(r" = (\([^()]*\)|[^,()])+", " = default", text)
        # A caller cannot tell a stored property from one with a getter and a setter.
        if symbol["kind"]["identifier"] == "swift.property":
            text = re.sub(r"\{\s*get\s+set\s*\}", "", text)
        return " ".join(text.split()).removeprefix("indirect ")

    def _with_new_names(self, line: str) -> str:
        def resolve(match: re.Match[str]) -> str:
            path, *components = match[0].split(".")
            for component in components:
                path = self._renamed.get(f"{path}.{component}", f"{path}.{component}")
            return path

        return re.sub(r"\w+(\.\w+)+", resolve, line)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["check", "record"])
    parser.add_argument("symbols", type=Path)
    parser.add_argument("release", type=Path)
    arguments = parser.parse_args()
    api = PublicAPI(arguments.symbols)
    if arguments.action == "record":
        if arguments.release.exists():
            sys.exit(f"{arguments.release} exists, and the record of a release never changes")
        arguments.release.write_text("".join(f"{line}\n" for line in sorted(api.lines())))
        return
    released = arguments.release.read_text().splitlines()
    changes = api.breaking_changes(released)
    for change in changes:
        print(change)
    print(f"{arguments.release.stem}: {len(released)} entries, {len(changes)} breaking changes")
    sys.exit(1 if changes or not released else 0)


if __name__ == "__main__":
    main()
