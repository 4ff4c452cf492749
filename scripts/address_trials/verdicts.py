"""How a trial says what must hold."""

import math
import time
from collections.abc import Callable


class Violation(Exception):
    """Something that is promised is not so."""


def require(is_so: bool, what: str) -> None:
    """Ends the trial unless it is so."""
    if not is_so:
        raise Violation(f"not so: {what}")


def wait(what: str, is_so: Callable[[], bool], pause: float = 0.02) -> None:
    """Waits for what must become so."""
    deadline = time.monotonic() + 30
    while not is_so():
        require(time.monotonic() < deadline, f"{what}, within 30 s")
        time.sleep(pause)


def percentile(seconds: list[float], share: int) -> int:
    """By nearest rank, in milliseconds; 0 of nothing."""
    if not seconds:
        return 0
    return round(sorted(seconds)[math.ceil(len(seconds) * share / 100) - 1] * 1000)
