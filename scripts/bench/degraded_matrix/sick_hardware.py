"""The hosts of one cluster, whose disks, CPUs and cables can fall sick."""

import subprocess
from dataclasses import dataclass
from pathlib import Path

from testbed import network
from testbed.cluster import Node

NETWORK = "10.98.0"
VIP = f"{NETWORK}.100"


@dataclass(frozen=True)
class Fault:
    resource: str
    title: str
    # For the program in devices/.
    command: str
    # If both ends of a link are sick, each has half of the fault.
    shared_command: str | None = None


FAULTS = {
    "sync-100": Fault("disk", "syncs of 100 ms", "sync {pid} 100ms"),
    "sync-400": Fault("disk", "syncs of 400 ms", "sync {pid} 400ms"),
    "sync-1500": Fault("disk", "syncs of 1.5 s", "sync {pid} 1500ms"),
    "hung-writes": Fault("disk", "hung writes", "hang-writes {pid}"),
    "hung-reads": Fault("disk", "hung reads", "hang-reads {pid}"),
    "cpu": Fault("cpu", "a tenth of the CPU time", "starve {pid}"),
    "loss-5": Fault("network", "5 % loss", "loss {cable} 5", "loss {cable} 2.5"),
    "loss-20": Fault("network", "20 % loss", "loss {cable} 20"),
    "delay": Fault("network", "100 ms of delay", "delay {cable} 100ms", "delay {cable} 50ms"),
    "one-way": Fault("network", "receives nothing", "one-way {cable}"),
    "large-packets": Fault("network", "drops large packets", "mtu {cable} 1400"),
}


class Hardware:
    """Moves this process into namespaces of its own, in which it is the client's host."""

    def __init__(self, devices: Path, size: int) -> None:
        network.isolate()
        self._devices = subprocess.Popen(
            [devices], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        self.backing, self.disk = Path("/run/backing"), Path("/run/disk")
        self.backing.mkdir()
        self.disk.mkdir()
        self._command(f"mount {self.backing} {self.disk}")
        network.add_bridge("switch", f"{NETWORK}.200")
        self.hosts = [network.Namespace(f"h{n}", f"{NETWORK}.{n}") for n in range(1, size + 1)]
        for host in self.hosts:
            socket = f"{host.name}-socket"
            network.add_bridge(socket)
            host.create(socket)
            self._command(f"cable {host.name}-far {host.name}-near")
            network.plug(f"{host.name}-far", "switch")
            network.plug(f"{host.name}-near", socket)

    def inflict(self, fault: Fault, node: Node, is_shared: bool) -> None:
        command = (is_shared and fault.shared_command) or fault.command
        self._command(command.format(pid=node.pid, cable=f"h{node.number}-far"))

    def close(self) -> None:
        """Fails the hung requests, without which their processes cannot be killed."""
        self._devices.kill()
        self._devices.wait()

    def _command(self, line: str) -> None:
        assert self._devices.stdin and self._devices.stdout
        print(line, file=self._devices.stdin, flush=True)
        if self._devices.stdout.readline() != "ok\n":
            raise RuntimeError(f"the devices failed at: {line}")
