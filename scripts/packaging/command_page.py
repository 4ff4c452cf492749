"""Prints docs/reference/COMMANDS.md, from the help of kvctl.

usage: command_page.py KVCTL
"""

import json
import pathlib
import re
import sys
import textwrap
from collections.abc import Iterator

from man_pages import Entry, common_options, identity, leaves, output_of

_HEAD = """# kvctl commands

<!-- Generated from kvctl's help by scripts/manual --update. -->

`kvctl help COMMAND` prints the same text. [Using kvctl](KVCTL.md) explains connections, output and
exit statuses.
"""


def _prose(text: str) -> str:
    """Options become code, and characters that Markdown would read are escaped."""
    text = re.sub(r"([\\|*<\[])", r"\\\1", " ".join(text.split()))
    return re.sub(r"(?<![\w-])--[a-z][a-z-]*", r"`\g<0>`", text).replace("\\<", "&lt;")


def _label(argument: Entry) -> str:
    value = argument.get("valueName", "").upper()
    if argument["kind"] == "positional":
        return str(value) + ("..." if argument["isRepeating"] else "")
    names = [("-" if one["kind"] == "short" else "--") + one["name"] for one in argument["names"]]
    return ", ".join(names) + ("" if argument["kind"] == "flag" else f" {value}")


def _table(arguments: list[Entry]) -> Iterator[str]:
    if arguments:
        yield "| argument | meaning |\n|---|---|"
    for argument in arguments:
        parts = [argument.get("abstract", ""), argument.get("discussion", "")]
        if values := argument.get("allValues"):
            parts.append(f"One of {', '.join(values)}.")
        if (default := argument.get("defaultValue")) and "Default" not in " ".join(parts):
            parts.append(f"Default: {default}.")
        label = _label(argument).replace("|", "/")
        yield f"| `{label}` | {_prose(' '.join(parts))} |"


def _discussion(command: Entry) -> Iterator[str]:
    for block in filter(None, command.get("discussion", "").split("\n\n")):
        if block.startswith("Examples:"):
            yield f"```sh\n{textwrap.dedent(block.partition(chr(10))[2])}\n```\n"
        elif "\n" in block.strip():
            yield f"```text\n{block}\n```\n"
        else:
            yield _prose(block) + "\n"


def _section(path: str, command: Entry, common: dict[str, Entry]) -> Iterator[str]:
    arguments = [one for one in command.get("arguments", []) if one["shouldDisplay"]]
    words = [
        f"[{_label(one)}]" if one["isOptional"] else _label(one)
        for one in arguments
        if one["kind"] == "positional" or not one["isOptional"]
    ]
    aliases = "".join(f" Alias: `{alias}`." for alias in command.get("aliases", []))
    if path.count(" ") > 1:
        yield f"### {path}\n"
    yield f"`{' '.join([path, *words])}`\n\n{_prose(command['abstract'])}{aliases}\n"
    yield from _discussion(command)
    yield from _table([one for one in arguments if identity(one) not in common])
    yield ""


def _lines(root: Entry) -> Iterator[str]:
    common = common_options(list(leaves(root)))
    groups = [one for one in root["subcommands"] if one["commandName"] != "help"]
    yield _HEAD
    yield "| command | purpose |\n|---|---|"
    for group in groups:
        name = group["commandName"]
        yield f"| [`{name}`](#{name}) | {_prose(group['abstract'])} |"
    yield "\n## Common options\n\nMost commands accept these.\n"
    yield from _table([one for one in common.values() if one["shouldDisplay"]])
    for group in groups:
        yield f"\n## {group['commandName']}\n"
        if group.get("subcommands"):
            yield _prose(group["abstract"]) + "\n"
            yield from _discussion(group)
        for path, command in leaves(group, "kvctl"):
            yield from _section(path, command, common)


if __name__ == "__main__":
    dump = json.loads(output_of(pathlib.Path(sys.argv[1]), "--experimental-dump-help"))
    print(re.sub(r"\n{3,}", "\n\n", "\n".join(_lines(dump["command"]))).strip())
