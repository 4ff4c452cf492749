"""Hosts with a clients' segment and a peer network, their service, and a client that watches it."""

import contextlib
import itertools
import pathlib
import selectors
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

from testbed import network

LAN, PEERS = "lan", "peers"
ECHO_PORT, BALANCER_PORT, CHECK_PORT = 7, 80, 8080
_IP_FREEBIND, _IPV6_FREEBIND = 15, 78
_PROBE_SECONDS = 0.005


def run(*words: str | pathlib.Path) -> str:
    result = subprocess.run(words, check=False, capture_output=True, text=True)
    if result.returncode:
        raise RuntimeError(f"{' '.join(map(str, words))}: {result.stderr}")
    return result.stdout


def wait_until(goal: str, condition: Callable[[], object], seconds: float = 30) -> float:
    """Returns how long it took."""
    start = time.monotonic()
    while not condition():
        if time.monotonic() > start + seconds:
            raise TimeoutError(f"waited {seconds} s for {goal}")
        time.sleep(0.005)
    return time.monotonic() - start


class Host(network.Namespace):
    """It has eth0 on the peer network, and eth1 on the clients' segment."""

    def __init__(self, number: int) -> None:
        super().__init__(f"h{number}", f"10.7.0.{number}")
        self.number, self.lan_port = number, f"l{number}"
        self.create(PEERS)
        self.add_link(LAN, self.lan_port, "eth1", f"10.8.0.{number}")
        run(*self.prefix, "ip", "address", "add", f"fd08::{number}/64", "dev", "eth1", "nodad")
        run(*self.prefix, "sysctl", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")

    def connect(self, is_connected: bool, bridge: str = LAN) -> None:
        """The host does not notice this, because its link stays up."""
        port = self.lan_port if bridge == LAN else self.name
        run("ip", "link", "set", port, *(("master", bridge) if is_connected else ("nomaster",)))

    def plug(self, is_plugged: bool) -> None:
        run("ip", "link", "set", self.lan_port, "up" if is_plugged else "down")

    def frames_sent(self) -> int:
        for line in pathlib.Path("/proc/thread-self/net/dev").read_text().splitlines():
            if line.split()[0] == f"{self.lan_port}:":
                return int(line.split()[2])
        raise LookupError(self.lan_port)


class Site:
    """Every host echoes TCP, and answers a datagram to the address with its own number."""

    def __init__(self, size: int, version: int) -> None:
        network.isolate()
        for bridge in (LAN, PEERS):
            network.add_bridge(bridge)
        self.version = version
        self.family = socket.AF_INET if version == 4 else socket.AF_INET6
        self.address = self.on_lan(100)
        self.hosts = [Host(number) for number in range(1, size + 1)]
        self.backend, self.client = Host(8), Host(9)
        self._selector = selectors.DefaultSelector()
        self._checks: dict[Host, socket.socket] = {}
        # When each reply arrived, and from which host.
        self.replies: list[tuple[float, int]] = []
        for host in (*self.hosts, self.backend):
            self._listen(host, self.family, ECHO_PORT)
        for host in self.hosts:
            self.set_service(host, is_up=True)
            self._answer(host)
        self._probe = self._socket(self.client, socket.SOCK_DGRAM)
        self._selector.register(self._probe, selectors.EVENT_READ, self._record)
        self.probe_seconds = _PROBE_SECONDS
        threading.Thread(target=self._serve, daemon=True).start()

    def on_lan(self, number: int) -> str:
        return f"10.8.0.{number}" if self.version == 4 else f"fd08::{number}"

    def endpoint(self, address: str, port: int) -> str:
        return f"{address}:{port}" if self.version == 4 else f"[{address}]:{port}"

    # The hosts' service

    def _socket(self, host: Host, kind: int, family: int | None = None) -> socket.socket:
        with host.entered():
            return socket.socket(family or self.family, kind)

    def _listen(self, host: Host, family: int, port: int) -> socket.socket:
        listener = self._socket(host, socket.SOCK_STREAM, family)
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind(("", port))
        listener.listen()
        self._selector.register(listener, selectors.EVENT_READ, self._accept)
        return listener

    def set_service(self, host: Host, is_up: bool) -> None:
        if is_up:
            self._checks[host] = self._listen(host, socket.AF_INET, CHECK_PORT)
        else:
            self._selector.unregister(self._checks[host])
            self._checks.pop(host).close()

    def _answer(self, host: Host) -> None:
        server = self._socket(host, socket.SOCK_DGRAM)
        if self.version == 4:
            server.setsockopt(socket.IPPROTO_IP, _IP_FREEBIND, 1)
        else:
            server.setsockopt(socket.IPPROTO_IPV6, _IPV6_FREEBIND, 1)
        server.bind((self.address, ECHO_PORT))

        def answer(_: socket.socket) -> None:
            server.sendto(bytes([host.number]), server.recvfrom(16)[1])

        self._selector.register(server, selectors.EVENT_READ, answer)

    def _accept(self, listener: socket.socket) -> None:
        self._selector.register(listener.accept()[0], selectors.EVENT_READ, self._echo)

    def _echo(self, connection: socket.socket) -> None:
        with contextlib.suppress(OSError):
            if data := connection.recv(64):
                connection.send(data)
                return
        self._selector.unregister(connection)
        connection.close()

    def _record(self, probe: socket.socket) -> None:
        self.replies.append((time.monotonic(), probe.recv(16)[0]))

    def _serve(self) -> None:
        probe_at = 0.0
        while True:
            for key, _ in self._selector.select(max(0, probe_at - time.monotonic())):
                with contextlib.suppress(OSError):
                    key.data(key.fileobj)
            if time.monotonic() >= probe_at:
                probe_at = time.monotonic() + self.probe_seconds
                with contextlib.suppress(OSError):
                    self._probe.sendto(b"?", socket.MSG_DONTWAIT, (self.address, ECHO_PORT))

    # Observations

    def holders(self) -> list[Host]:
        def has_address(host: Host) -> bool:
            with self._socket(host, socket.SOCK_DGRAM) as test, contextlib.suppress(OSError):
                test.bind((self.address, 0))
                return True
            return False

        return list(filter(has_address, self.hosts))

    def server(self) -> Host | None:
        """The host that has just answered the client."""
        when, number = self.replies[-1] if self.replies else (0.0, 0)
        return self.hosts[number - 1] if time.monotonic() < when + 10 * self.probe_seconds else None

    def is_settled(self) -> bool:
        return self.holders() == [self.server()]

    def holder(self) -> Host:
        wait_until("one holder that the client reaches", self.is_settled)
        return self.hosts[self.replies[-1][1] - 1]

    def moves(self, since: float) -> int:
        numbers = [number for when, number in self.replies if when >= since]
        return sum(a != b for a, b in itertools.pairwise(numbers))

    def time_to_successor(self, holder: Host, since: float) -> float:
        def first() -> float | None:
            later = (t for t, number in self.replies[-4000:] if number != holder.number)
            return next((when for when in later if when >= since), None)

        wait_until("another host to answer", first)
        return (first() or since) - since

    @contextlib.contextmanager
    def connections(self, *ports: int) -> Iterator[Callable[[], int]]:
        """Opens eight connections to each port, and yields a function that counts broken ones."""
        with contextlib.ExitStack() as stack:
            opened = []
            for port in ports * 8:
                opened.append(stack.enter_context(self._socket(self.client, socket.SOCK_STREAM)))
                opened[-1].settimeout(5)
                opened[-1].connect((self.address, port))

            def echoes(connection: socket.socket) -> bool:
                with contextlib.suppress(OSError):
                    connection.send(b"x")
                    return connection.recv(1) == b"x"
                return False

            def count_broken() -> int:
                opened[:] = filter(echoes, opened)
                return 8 * len(ports) - len(opened)

            yield count_broken
