"""What demonstrations share that run services in the lab, behind an address of their own."""

import json
import os
import signal
import subprocess
import time
from pathlib import Path

HOSTS = (1, 2, 3)


def inside(host: str, *words: str) -> list[str]:
    """The command, run in the network of a host of the lab."""
    return ["ip", "netns", "exec", f"quoin-{host}", *words]


class Lab:
    """The services that a demonstration runs, and who holds their address."""

    hosts: tuple[int, ...] = HOSTS

    def __init__(self, kvctl: str, data: Path, folder: Path) -> None:
        self.kvctl = kvctl
        self.data = data
        self.folder = folder
        self.running: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, name: str, *words: str) -> None:
        """Starts a program whose output nobody reads."""
        quiet = subprocess.DEVNULL
        self.running[name] = subprocess.Popen(words, cwd=self.folder, stdout=quiet, stderr=quiet)

    def control(self, *words: str) -> str:
        """Runs kvctl beside the clients."""
        nodes = ",".join(f"10.77.0.1{n}:7379" for n in self.hosts)
        command = inside("cl", self.kvctl, *words, "--endpoints", nodes)
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout

    def holder(self, address: str, beside: int | None = None) -> int:
        """Waits until a node has the address, another one than `beside`."""
        deadline = time.monotonic() + 20
        while time.monotonic() < deadline:
            for line in json.loads(self.control("address", "ls", "-o", "json"))["addresses"]:
                if line["address"] == address and line["holder"] not in (None, beside):
                    return int(line["holder"])
            time.sleep(0.05)
        raise SystemExit(f"nobody gets {address}: see kvctl address ls")

    def kill(self, name: str) -> None:
        """kill -9."""
        self.running[name].kill()
        self.running[name].wait()

    def kill_node(self, number: int) -> None:
        """Kills kvnode itself; its guard lets go of the address."""
        os.kill(int((self.data / f"h{number}" / "kvnode.pid").read_text()), signal.SIGKILL)

    def stop(self) -> None:
        """Ends what still runs."""
        for process in self.running.values():
            process.kill()
            process.wait()
