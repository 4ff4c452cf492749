"""Runs the commands of the documentation, as they stand there."""

import pathlib
import re
from collections.abc import Iterable, Iterator

from nspawn import Failed, Machine

_PAGES = (
    "getting-started/INSTALL.md", "guides/OPERATIONS.md", "guides/SECOND-SITE.md",
    "guides/KEEPALIVED.md", "guides/LOAD-BALANCING.md", "guides/ROUTED-NETWORKS.md",
    "guides/AUTOMATION.md",
)  # fmt: skip
_COMMAND = re.compile(r"(\w+)[#$] (.+)")
# Typed at every prompt.
PASSWORD = "correct-horse"


class Runbook:
    def __init__(
        self, docs: pathlib.Path, machines: dict[str, Machine], pages: Iterable[str] = _PAGES
    ) -> None:
        self._machines = machines
        self._sections: dict[str, list[tuple[str, str]]] = {}
        self._listings: dict[str, list[str]] = {}
        self._done: set[str] = set()
        self._printed: list[str] = []
        for page in pages:
            self._read((docs / page).read_text())

    def _read(self, text: str) -> None:
        heading, language = "", None
        for line in text.splitlines():
            if line.startswith("```"):
                language = line[3:] if language is None else None
                if language not in (None, "console"):
                    self._listings.setdefault(heading, []).append("")
            elif language == "console":
                found = _COMMAND.fullmatch(line)
                if not found:
                    raise Failed(f"'{line}' has no prompt")
                self._sections.setdefault(heading, []).append((found[1], found[2]))
            elif language is not None:
                self._listings[heading][-1] += line + "\n"
            elif line.startswith("## "):
                heading = line[3:]

    def commands(self, heading: str) -> list[tuple[str, str]]:
        """A section's commands, each after the name of its machine."""
        return self._sections[heading]

    def listings(self, heading: str) -> list[str]:
        """A section's other code blocks, such as configuration files."""
        return self._listings[heading]

    def steps(self, heading: str, confirmation: str | None = None) -> Iterator[str]:
        """Runs a section's commands one by one, and yields what each has printed.

        With `confirmation`, the first one runs on a terminal, where that is typed.
        """
        print(f"==> {heading}", flush=True)
        for name, command in self._sections[heading]:
            typed = self._completed(command)
            print(f"{name}# {typed}", flush=True)
            line = typed if confirmation is None else f"script -qec '{typed}' /dev/null"
            text = self._machines[name].must(line, (confirmation or PASSWORD) + "\n")
            confirmation = None
            if not typed.startswith("apt "):
                print("".join(f"    {line}\n" for line in text.splitlines()), end="", flush=True)
            self._printed = [line.strip() for line in text.splitlines()] + self._printed
            yield text
        self._done.add(heading)

    def run(self, heading: str) -> str:
        return "".join(self.steps(heading))

    def _completed(self, command: str) -> str:
        """A line with a token is the one that kvctl has printed, and is used once."""
        if "FINGERPRINT" in command:
            found = next(line for line in self._printed if re.fullmatch(r"[0-9a-f]{64}", line))
            return command.replace("FINGERPRINT", found)
        start, token, rest = command.partition("TOKEN")
        if not token:
            return command
        for line in self._printed:
            if line.startswith(start):
                self._printed.remove(line)
                return line.removesuffix(rest) + rest
        raise Failed(f"kvctl has printed no line that begins with '{start}'")

    @property
    def unused(self) -> list[str]:
        return [heading for heading in self._sections if heading not in self._done]


def expect(text: str, *parts: str) -> None:
    for part in parts:
        if part not in text:
            raise Failed(f"expected '{part}' in:\n{text}")


def rejected(machine: Machine, command: str, *parts: str) -> None:
    result = machine.run(command, PASSWORD + "\n")
    print(f"{machine.name}# {command}\n    {result.text.strip()}", flush=True)
    if result.status == 0:
        raise Failed(f"{command} succeeded")
    expect(result.text, *parts)
