"""A server process, and its resource usage."""

import contextlib
import ctypes
import os
import re
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

Command = Sequence[str | Path]

_STOP_SECONDS = 20
_PR_SET_PDEATHSIG = 1
_LIBC = ctypes.CDLL(None)


class Process:
    """The kernel kills it when the thread that started it exits, even by SIGKILL. A wrapper in the
    command must therefore exec the server, and not fork it."""

    def __init__(
        self, command: Command, log: Path, environment: Mapping[str, str] | None = None
    ) -> None:
        self.command = list(command)
        self.log = log
        self.environment = dict(os.environ if environment is None else environment)
        # None unless it was started and has not been stopped or killed since.
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        prctl = _LIBC.prctl
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                self.command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=self.environment,
                # One system call, resolved above: no lock is taken between fork and exec.
                preexec_fn=lambda: prctl(_PR_SET_PDEATHSIG, signal.SIGKILL),  # noqa: PLW1509
            )

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    @property
    def pid(self) -> int:
        if (process := self.process) is None:
            raise ProcessLookupError(f"the process that writes {self.log} is not running")
        return process.pid

    def send_signal(self, number: int) -> None:
        if self.process:
            self.process.send_signal(number)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def stop(self) -> None:
        """Sends SIGTERM, and SIGKILL after a timeout."""
        if self.process:
            self.process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(_STOP_SECONDS)
            self.kill()

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def log_tail(self) -> str:
        return "\n".join(self.output().splitlines()[-5:])

    def cpu_seconds(self) -> float:
        """User and system time so far, including that of threads that have exited."""
        clock = ctypes.c_int()
        if _LIBC.clock_getcpuclockid(self.pid, ctypes.byref(clock)):
            raise ProcessLookupError(f"process {self.pid} has exited: see {self.log}")
        return time.clock_gettime(clock.value)

    def threads(self) -> list[Path]:
        """The threads' directories in /proc, oldest first."""
        return list(Path(f"/proc/{self.pid}/task").iterdir()) if self.is_running else []

    def memory(self, field: str = "VmRSS") -> int:
        """A field of /proc/PID/status in bytes, or 0 if the process is not running."""
        with contextlib.suppress(OSError):
            status = Path(f"/proc/{self.pid}/status").read_text()
            if found := re.search(rf"^{field}:\s+(\d+)", status, re.MULTILINE):
                return int(found[1]) << 10
        return 0
