"""Runs the commands of the documentation, as they stand there."""

import pathlib
import re
import shlex
from collections.abc import Iterable, Iterator

from nspawn import Failed, Machine
from testbed.transcript import Example, ExampleFailed, Page, Shell, as_displayed

_GUIDES = (
    "OPERATIONS", "CA-ROTATION", "RESTORE", "TROUBLESHOOTING", "SECOND-SITE", "KEEPALIVED",
    "LOAD-BALANCING", "ROUTED-NETWORKS", "AUTOMATION", "VIRTUAL-IP", "ADDRESSES", "PINS", "APPLY",
    "USERS", "BACKUPS", "ROLLBACKS", "REHEARSAL",
)  # fmt: skip
_PAGES = ("getting-started/INSTALL.md", *(f"guides/{name}.md" for name in _GUIDES))
# Typed at every prompt.
PASSWORD = "correct-horse"


class Runbook:
    def __init__(
        self, docs: pathlib.Path, machines: dict[str, Machine], pages: Iterable[str] = _PAGES
    ) -> None:
        self._docs, self._machines = docs, machines
        self._sections: dict[str, list[Example]] = {}
        self._listings: dict[str, list[str]] = {}
        self._done: set[str] = set()
        self._printed: list[str] = []
        for page in (Page(docs / name) for name in pages):
            self._listings |= page.listings
            for example in page.examples:
                self._sections.setdefault(example.heading, []).append(example)

    def of(self, *pages: str) -> "Runbook":
        """Other pages, on the same machines."""
        return Runbook(self._docs, self._machines, pages)

    def commands(self, heading: str) -> list[tuple[str, str]]:
        """A section's commands, each after the name of its machine."""
        return [(example.machine, example.command) for example in self._sections[heading]]

    def listings(self, heading: str) -> list[str]:
        """A section's other code blocks, such as configuration files."""
        return self._listings[heading]

    def steps(self, heading: str, confirmation: str | None = None) -> Iterator[str]:
        """Runs a section's commands one by one, and yields what each has printed.

        With `confirmation`, the first one runs on a terminal, where that is typed.
        """
        print(f"==> {heading}", flush=True)
        for example in self._sections[heading]:
            typed = self._completed(example.command)
            print(f"{example.machine}# {typed}", flush=True)
            try:
                text = example.run(self._shell(example, typed, confirmation))
            except ExampleFailed as error:
                raise Failed(error) from None
            confirmation = None
            if not typed.startswith("apt "):
                print("".join(f"    {line}\n" for line in text.splitlines()), end="", flush=True)
            self._printed = [line.strip() for line in text.splitlines()] + self._printed
            yield text
        self._done.add(heading)

    def _shell(self, example: Example, line: str, confirmation: str | None) -> Shell:
        keys = (confirmation or PASSWORD) + "\n"
        if example.is_report:
            # Its tables are narrower on a terminal.
            line, keys = f"script -qec {shlex.quote(f'stty cols 80; {line}')} /dev/null", ""
        elif confirmation:
            line = f"script -qec {shlex.quote(line)} /dev/null"

        def shell(_: str) -> tuple[int, str]:
            result = self._machines[example.machine].run(line, keys)
            return result.status, as_displayed(result.text)

        return shell

    def run(self, heading: str) -> str:
        return "".join(self.steps(heading))

    def _completed(self, command: str) -> str:
        """A line with a token is the one that kvctl has printed, and is used once."""
        if "FINGERPRINT" in command:
            found = next(line for line in self._printed if re.fullmatch(r"[0-9a-f]{64}", line))
            return command.replace("FINGERPRINT", found)
        if "'TIME'" in command:
            times = (re.search(r"--at ('.+')", line) for line in self._printed)
            return command.replace("'TIME'", next(time[1] for time in times if time))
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
