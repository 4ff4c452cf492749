"""A link with latency between the sites' bridges, in user space: not every kernel has netem."""

import collections
import fcntl
import os
import select
import struct
import subprocess
import threading
import time

from nspawn import SITES

_TUNSETIFF = 0x400454CA
_TAP_WITHOUT_HEADER = 0x1002


def _attach(bridge: str) -> int:
    tap = os.open("/dev/net/tun", os.O_RDWR | os.O_CLOEXEC)
    name = f"{bridge}-link"
    fcntl.ioctl(tap, _TUNSETIFF, struct.pack("16sH", name.encode(), _TAP_WITHOUT_HEADER))
    subprocess.run(["ip", "link", "set", name, "master", bridge, "up"], check=True)
    return tap


class SiteLink:
    def __init__(self, round_trip: float) -> None:
        self.is_up = True
        self._delay = round_trip / 2
        first, second = (_attach(site) for site in SITES)
        self._other_end = {first: second, second: first}
        threading.Thread(target=self._relay, daemon=True).start()

    def _relay(self) -> None:
        frames: collections.deque[tuple[float, int, bytes]] = collections.deque()
        while True:
            timeout = max(0, frames[0][0] - time.monotonic()) if frames else None
            for tap in select.select(list(self._other_end), [], [], timeout)[0]:
                frame = os.read(tap, 65536)
                if self.is_up:
                    frames.append((time.monotonic() + self._delay, self._other_end[tap], frame))
            while frames and frames[0][0] <= time.monotonic():
                _, tap, frame = frames.popleft()
                os.write(tap, frame)
