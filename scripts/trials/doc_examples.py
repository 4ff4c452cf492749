"""Runs the examples with the prompt `$`, each page in a new directory and on a new cluster.

usage: doc_examples.py PAGE...
"""

import fcntl
import os
import pty
import re
import struct
import subprocess
import sys
import tempfile
import termios
import time
from pathlib import Path

from testbed.transcript import Example, ExampleFailed, Page, as_displayed

# What these scripts run once they have built the binaries.
_SCRIPTS = r"^scripts/(up|down)\b"
_COMMAND = r"kvctl cluster \1 --data var/cluster"


class Terminal:
    """One shell, so that variables last. Its output is a terminal of 80 columns."""

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._screen, device = pty.openpty()
        fcntl.ioctl(device, termios.TIOCSWINSZ, struct.pack("4H", 24, 80, 0, 0))
        self._bash = subprocess.Popen(
            ["bash", "-o", "pipefail"], stdin=subprocess.PIPE, stdout=device, stderr=device,
            cwd=directory, env=os.environ | {"HOME": directory}, text=True,
        )  # fmt: skip
        os.close(device)

    def run(self, command: str) -> tuple[int, str]:
        command = re.sub(_SCRIPTS, _COMMAND, command)
        pause = "sleep 1" if "&" in command.split() else ""
        print(f"{{ {command}\n{pause}\n}} </dev/null; echo @@$?", file=self._bash.stdin, flush=True)
        printed = b""
        while not (end := re.search(rb"@@(\d+)\r\n", printed)):
            printed += os.read(self._screen, 1 << 16)
        text = printed[: end.start()].decode().replace(f"{self._directory}/", "")
        return int(end[1]), as_displayed(text)

    def close(self) -> None:
        self.run("kvctl cluster down; kill $(jobs -p)")
        self._bash.communicate()
        os.close(self._screen)


def run(examples: list[Example]) -> None:
    with tempfile.TemporaryDirectory() as directory:
        terminal = Terminal(directory)
        if not re.match("scripts/up|kvctl cluster up", examples[0].command):
            status, text = terminal.run("kvctl cluster up --secure --detach")
            if status != 0:
                raise ExampleFailed(text)
        for example in examples:
            example.run(terminal.run)
        terminal.close()


def main() -> None:
    count = 0
    for path in map(Path, sys.argv[1:]):
        if examples := [example for example in Page(path).examples if not example.machine]:
            began = time.monotonic()
            run(examples)
            count += len(examples)
            print(f"{path.name}: {len(examples)} commands in {time.monotonic() - began:.0f} s")
    if count == 0:
        raise ExampleFailed("the pages have no examples")


if __name__ == "__main__":
    try:
        main()
    except ExampleFailed as error:
        sys.exit(f"error: {error}")
