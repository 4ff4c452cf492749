"""Runs kvctl import --from-etcd or kvctl export --to-etcd."""

import contextlib
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

_TIMEOUT = 600


def require(condition: object, message: str) -> None:
    if not condition:
        raise SystemExit(f"error: {message}")


class Copy:
    def __init__(self, process: subprocess.Popen[bytes], log: Path) -> None:
        self.process = process
        self._log = log

    @property
    def output(self) -> str:
        return self._log.read_text()

    def wait_until(self, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + _TIMEOUT
        while not condition():
            require(self.process.poll() is None, f"the copy ended early:\n{self.output}")
            require(time.monotonic() < deadline, f"the copy is stuck:\n{self.output}")
            time.sleep(0.02)

    def freeze(self, seconds: float) -> None:
        self.process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        self.process.send_signal(signal.SIGCONT)

    def status(self) -> int:
        return self.process.wait(_TIMEOUT)

    def finish(self) -> int:
        """Requires success, and returns the revision of the source that the copy claims to have."""
        require(self.status() == 0, f"the copy failed:\n{self.output}")
        return int(re.findall(r"(?:as of|date with) \w+ revision (\d+)", self.output)[-1])


@contextlib.contextmanager
def copying(kvctl: Path, *arguments: str) -> Iterator[Copy]:
    with tempfile.NamedTemporaryFile() as log:
        process = subprocess.Popen([kvctl, *arguments], stdout=log, stderr=log)
        try:
            yield Copy(process, Path(log.name))
        finally:
            process.kill()
            process.wait()
