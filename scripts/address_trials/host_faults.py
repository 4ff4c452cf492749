"""What can befall a host. Each fault lasts for a `with` block, and yields when it began."""

import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager

from trial_lab import TrialLab

from demo_lab import inside

Fault = Callable[[TrialLab, int], AbstractContextManager[float]]


def at_switch(*words: str) -> None:
    """Cables are handled at the bridge, so that the host itself stays as it is."""
    subprocess.run(inside("sw", *words), check=True)


@contextmanager
def killed(lab: TrialLab, host: int) -> Iterator[float]:
    """kill -9 of kvnode; its guard lives."""
    began = time.monotonic()
    lab.kill_node(host)
    yield began
    lab.up()


@contextmanager
def frozen(lab: TrialLab, host: int) -> Iterator[float]:
    """Node and guard stand still: only the kernel can end what they hold."""
    home = lab.data / f"h{host}"
    pids = [int((home / f"{name}.pid").read_text()) for name in ("vipguard", "kvnode")]
    began = time.monotonic()
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    yield began
    for pid in pids:
        os.kill(pid, signal.SIGCONT)


@contextmanager
def sick(lab: TrialLab, host: int) -> Iterator[float]:
    """Its service fails its check."""
    sign = lab.folder / f"sick-{host}"
    sign.touch()
    yield time.monotonic()
    sign.unlink()


@contextmanager
def unplugged(_: TrialLab, host: int) -> Iterator[float]:
    """Its cable to the clients is pulled."""
    began = time.monotonic()
    at_switch("ip", "link", "set", f"pub-h{host}", "down")
    yield began
    at_switch("ip", "link", "set", f"pub-h{host}", "up")


@contextmanager
def cut(host: int, hook: str) -> Iterator[float]:
    """One direction of its cable to the other nodes drops everything."""
    table = f"table netdev cut{host}"
    chain = f'type filter hook {hook} device "priv-h{host}" priority 0; policy drop;'
    began = time.monotonic()
    at_switch("nft", f"add {table}; add chain netdev cut{host} cable {{ {chain} }}")
    yield began
    at_switch("nft", f"delete {table}")


def mute(_: TrialLab, host: int) -> AbstractContextManager[float]:
    """It hears the other nodes, and they do not hear it."""
    return cut(host, "ingress")


def deaf(_: TrialLab, host: int) -> AbstractContextManager[float]:
    """The other nodes hear it, and it does not hear them."""
    return cut(host, "egress")
