"""The `console` blocks of the manual: commands after a prompt, and what they print.

Each shown line must match a printed line of its own, apart from spacing, IDs and the numbers that
vary between runs. A page may leave lines out, mark that with `...`, and shorten a line with `…`. A
command must succeed, unless it ends with a comment like `# exits with 3`. With QUOIN_UPDATE_MANUAL
set, output that differs is written into the page.
"""

import os
import re
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

# Returns a command's exit status, and its standard output and error.
Shell = Callable[[str], tuple[int, str]]

_PROMPT = re.compile(r"(\w*)[#$] (.+)")
# The group has the numbers that carry a meaning.
_VARIABLE = re.compile(
    r"((?:level|lose) \d+|\d+ of \d+|\d+ problems?|(?<=[a-z])/\d{1,5}\b)"
    r"|\b(?=[a-f]*\d)[0-9a-f]{6,}\b|\d[\d,.:]*(?: ?(?:ms|µs|s|min|h|d|B|KiB|MiB|GiB)\b)?"
)
_STATUS = re.compile(r"# exits with (\d+)$")
# These change nothing, so they are repeated until a change has shown, as a reader would do.
_REPORT = re.compile(r"kvctl (\w+ )?(status|ls|usage|doctor|history|endpoints)\b")
_SETTLE_SECONDS = 20


class ExampleFailed(RuntimeError):
    pass


def _masked(line: str) -> str:
    return " ".join(_VARIABLE.sub(lambda found: found[1] or "#", line).split())


def as_displayed(text: str) -> str:
    """What remains on a terminal, after progress lines have been overwritten."""
    text = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", text)
    return "\n".join(line.rstrip("\r").rpartition("\r")[2].rstrip() for line in text.split("\n"))


@dataclass
class Example:
    page: Path
    heading: str
    # Empty for the prompt `$`, which stands for a local cluster.
    machine: str
    command: str
    # How many of the page's lines have the same prompt and command before this one.
    occurrence: int
    shown: list[str] = field(default_factory=list)

    @property
    def is_report(self) -> bool:
        return bool(self.shown and _REPORT.match(self.command))

    def run(self, shell: Shell) -> str:
        updates = "QUOIN_UPDATE_MANUAL" in os.environ
        deadline = time.monotonic() + (_SETTLE_SECONDS / 3 if updates else _SETTLE_SECONDS)
        while True:
            status, text = shell(self.command)
            missing = self._missing_from(text)
            if not (missing and self.is_report and time.monotonic() < deadline):
                break
            time.sleep(0.5)
        if missing and updates:
            self._rewrite(text.strip("\n").splitlines())
        elif missing:
            raise ExampleFailed(f"{self.page}: {self.command} printed no '{missing[0]}':\n{text}")
        if status != (int(stated[1]) if (stated := _STATUS.search(self.command)) else 0):
            raise ExampleFailed(f"{self.page}: {self.command} exited with {status}:\n{text}")
        return text

    def _missing_from(self, text: str) -> list[str]:
        printed = [_masked(line) for line in text.split("\n")]

        def take(line: str) -> bool:
            start, cut, _ = _masked(line).partition("…")
            for number, other in enumerate(printed):
                if other.startswith(start) if cut else other == start:
                    del printed[number]
                    return True
            return False

        # A shortened line could take the only match of a whole one.
        shown = sorted(self.shown, key=lambda line: "…" in line)
        return [line for line in shown if line not in ("", "...") and not take(line)]

    def _rewrite(self, printed: list[str]) -> None:
        lines = self.page.read_text().split("\n")
        same = [n for n, line in enumerate(lines) if _parts(line) == (self.machine, self.command)]
        start = same[self.occurrence] + 1
        lines[start : start + len(self.shown)] = printed
        self.page.write_text("\n".join(lines))
        self.shown = printed


def _parts(line: str) -> tuple[str, str] | None:
    found = _PROMPT.fullmatch(line)
    return (found[1], found[2]) if found else None


class Page:
    def __init__(self, path: Path) -> None:
        self.examples: list[Example] = []
        # The other code blocks of each `##` section, such as configuration files.
        self.listings: dict[str, list[str]] = {}
        heading, language = "", None
        lines = path.read_text().split("\n")
        for number, line in enumerate(lines):
            if line.startswith("```"):
                language = line[3:] if language is None else None
                if language == "console" and not _parts(lines[number + 1]):
                    raise ExampleFailed(f"{path}:{number + 2}: the line has no prompt")
                if language not in (None, "console"):
                    self.listings.setdefault(heading, []).append("")
            elif language == "console" and (parts := _parts(line)):
                earlier = sum(_parts(other) == parts for other in lines[:number])
                self.examples.append(Example(path, heading, *parts, earlier))
            elif language == "console":
                self.examples[-1].shown.append(line)
            elif language is not None:
                self.listings[heading][-1] += line + "\n"
            elif line.startswith("## "):
                heading = line[3:]
