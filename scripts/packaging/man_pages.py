"""Generates the man pages of the binaries from their --help output.

usage: man_pages.py PROGRAMS DIRECTORY
"""

import json
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

# A command or an argument in the output of kvctl --experimental-dump-help.
Entry = dict[str, Any]


def escaped(text: str) -> str:
    """Escapes text for roff, so that backslashes and dashes print literally."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return "\n".join("\\&" + line if line[:1] in {".", "'"} else line for line in text.split("\n"))


def output_of(program: pathlib.Path, *arguments: str) -> str:
    """Runs a binary and returns its output."""
    run = subprocess.run([program, *arguments], check=True, capture_output=True, text=True)
    return run.stdout or run.stderr


def head(name: str, section: int, version: str, summary: str) -> Iterator[str]:
    """The title and NAME section of a page."""
    date = time.strftime("%Y-%m-%d", time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", "0"))))
    yield f'.TH {name.upper()} {section} {date} "quoin {version}" "Quoin"'
    yield f".SH NAME\n{name} \\- {escaped(summary)}"


def paragraphs(text: str) -> Iterator[str]:
    """One paragraph per block of text. Examples keep their line breaks."""
    for block in text.split("\n\n"):
        body = escaped(block.strip())
        yield f".PP\n.nf\n{body}\n.fi" if block.startswith("Examples:") else f".PP\n{body}"


def label(argument: Entry) -> str:
    """An argument as it is typed."""
    value = f"\\fI{escaped(argument.get('valueName', ''))}\\fR"
    if argument["kind"] == "positional":
        return value
    names = [
        f"\\fB{escaped(('-' if name['kind'] == 'short' else '--') + name['name'])}\\fR"
        for name in argument["names"]
    ]
    return ", ".join(names) + ("" if argument["kind"] == "flag" else f" {value}")


def synopsis(command: Entry, path: str) -> str:
    """The command with its positional arguments and required options."""
    words = [f"\\fB{escaped(path)}\\fR"]
    for argument in command.get("arguments", []):
        if argument["kind"] == "positional":
            word = label(argument) + (" ..." if argument["isRepeating"] else "")
            words.append(f"[{word}]" if argument["isOptional"] else word)
        elif not argument["isOptional"]:
            words.append(label(argument))
    return " ".join([*words, "[options]"])


def identity(argument: Entry) -> str:
    """Distinguishes options that share a name but differ in meaning, such as --timeout."""
    return f"{label(argument)} {argument.get('abstract')} {argument.get('defaultValue')}"


def explained(command: Entry, common: set[str]) -> Iterator[str]:
    """The arguments of a command, except the common options."""
    for argument in command.get("arguments", []):
        if not argument["shouldDisplay"] or identity(argument) in common:
            continue
        yield f".TP\n{label(argument)}"
        yield escaped(" ".join(argument.get("abstract", "").split()))
        if values := argument.get("allValues"):
            yield escaped(f"One of {', '.join(values)}.")
        if default := argument.get("defaultValue"):
            yield escaped(f"Default: {default}.")
        if more := argument.get("discussion"):
            yield escaped(" ".join(more.split()))


def leaves(command: Entry, path: str = "") -> Iterator[tuple[str, Entry]]:
    """Every leaf command, with its full name."""
    path = f"{path} {command['commandName']}".strip()
    below = [one for one in command.get("subcommands", []) if one["commandName"] != "help"]
    if not below:
        yield path, command
    for one in below:
        yield from leaves(one, path)


def common_options(commands: list[tuple[str, Entry]]) -> dict[str, Entry]:
    """The options that most commands have, by their identity."""
    seen: dict[str, tuple[int, Entry]] = {}
    for _, command in commands:
        for argument in command.get("arguments", []):
            count = seen.get(identity(argument), (0, argument))[0]
            seen[identity(argument)] = (count + 1, argument)
    return {
        name: argument
        for name, (count, argument) in seen.items()
        if count > len(commands) / 2 and argument["kind"] != "positional"
    }


def command_line(root: Entry, version: str) -> Iterator[str]:
    """kvctl(1): one section for all commands, with their common options listed once."""
    commands = list(leaves(root))
    common = common_options(commands)
    yield from head("kvctl", 1, version, root["abstract"].rstrip("."))
    yield ".SH SYNOPSIS\n\\fBkvctl\\fR \\fIcommand\\fR [options]"
    yield ".SH DESCRIPTION"
    yield from paragraphs(root.get("discussion", ""))
    yield ".SH COMMON OPTIONS"
    yield from explained({"arguments": list(common.values())}, set())
    yield ".SH COMMANDS"
    for path, command in commands:
        yield f".SS {synopsis(command, path)}"
        yield from paragraphs(command.get("abstract", ""))
        if aliases := command.get("aliases"):
            yield escaped(f"Alias: {', '.join(aliases)}.")
        if more := command.get("discussion"):
            yield from paragraphs(more)
        yield from explained(command, set(common))
    yield ".SH SEE ALSO\n.BR kvnode (8),\nthe pages in share/doc/quoin"


def daemon(name: str, text: str, version: str, others: str) -> Iterator[str]:
    """The page of a binary whose help is plain text."""
    title, _, rest = text.strip().partition("\n")
    yield from head(name, 8, version, title.partition(": ")[2])
    yield f".SH DESCRIPTION\n.nf\n{escaped(rest.strip())}\n.fi"
    yield f".SH SEE ALSO\n{others},\nthe pages in share/doc/quoin"


def main() -> None:
    """Writes man1 and man8 below the directory."""
    programs, target = pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2])
    version = output_of(programs / "kvctl", "--version").split()[1]
    root = json.loads(output_of(programs / "kvctl", "--experimental-dump-help"))["command"]
    pages = {
        "man1/kvctl.1": command_line(root, version),
        "man8/kvnode.8": daemon(
            "kvnode", output_of(programs / "kvnode", "--help"), version,
            ".BR kvctl (1),\n.BR vipguard (8)",
        ),
        "man8/vipguard.8": daemon(
            "vipguard", output_of(programs / "vipguard", "--help"), version, ".BR kvnode (8)"
        ),
    }  # fmt: skip
    for name, lines in pages.items():
        (target / name).parent.mkdir(parents=True, exist_ok=True)
        (target / name).write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main()
