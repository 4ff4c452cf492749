"""Bridges, and network namespaces that are connected to them. Call `isolate` first."""

import contextlib
import ctypes
import os
import subprocess
from collections.abc import Iterator

_CLONE_NEWNS, _CLONE_NEWNET = 0x20000, 0x40000000


def isolate() -> None:
    """Moves this process into network and mount namespaces of its own, so that what it builds ends
    with it and its children. Needs root. Threads that already exist stay outside."""
    if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWNS | _CLONE_NEWNET):
        raise OSError(f"cannot create namespaces: {os.strerror(ctypes.get_errno())}; run as root")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    # `ip netns` keeps its names in /run.
    subprocess.run(["mount", "-t", "tmpfs", "run", "/run"], check=True)
    _ip("link set lo up")


def _enter(namespace: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(namespace, _CLONE_NEWNET):
        raise OSError(f"cannot enter a namespace: {os.strerror(ctypes.get_errno())}")


def _ip(*commands: str, namespace: str | None = None) -> None:
    command = ["ip", *(["-n", namespace] if namespace else []), "-batch", "-"]
    subprocess.run(command, input="\n".join(commands) + "\n", text=True, check=True)


def add_bridge(name: str, address: str | None = None) -> None:
    """With an `address`, this process can reach the bridge's /24 network."""
    _ip(f"link add {name} up type bridge")
    if address:
        # Otherwise the bridge's MAC address would change as hosts come and go.
        _ip(f"link set {name} address 02:00:00:00:00:01", f"address add {address}/24 dev {name}")


def plug(interface: str, bridge: str) -> None:
    _ip(f"link set {interface} up master {bridge}")


def add_tap(name: str, bridge: str | None = None, address: str | None = None) -> None:
    """The port of an emulator: on a bridge, or a link to this process with an `address`."""
    _ip(f"tuntap add {name} mode tap", f"link set {name} up")
    if bridge:
        plug(name, bridge)
    if address:
        _ip(f"address add {address} dev {name}")


class Namespace:
    """A host on a bridge's /24 network. Its name is also that of its port on the bridge."""

    def __init__(self, name: str, address: str) -> None:
        self.name, self.address = name, address
        self.path = f"/run/netns/{name}"
        # Runs the command that follows it in this namespace.
        self.prefix = ("nsenter", f"--net={self.path}")
        self._ports: list[str] = []

    def create(self, bridge: str, mac: str | None = None) -> None:
        _ip(f"netns add {self.name}")
        _ip("link set lo up", namespace=self.name)
        self.add_link(bridge, self.name, "eth0", self.address, mac)

    def add_link(
        self, bridge: str, port: str, interface: str, address: str, mac: str | None = None
    ) -> None:
        peer = f"name {interface} {f'address {mac}' if mac else ''} netns {self.name}"
        _ip(f"link add name {port} up master {bridge} type veth peer {peer}")
        self._ports.append(port)
        setup = f"address add {address}/24 dev {interface}", f"link set {interface} up"
        _ip(*setup, namespace=self.name)

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Sockets that this thread creates in the block belong to the namespace."""
        with open("/proc/thread-self/ns/net") as own, open(self.path) as other:
            _enter(other.fileno())
            try:
                yield
            finally:
                _enter(own.fileno())

    def unplug(self) -> None:
        while self._ports:
            _ip(f"link delete dev {self._ports.pop()}")

    def delete(self) -> None:
        self.unplug()
        _ip(f"netns delete {self.name}")
