"""A secure cluster with a restricted user, and a relay that loses messages on request."""

import contextlib
import os
import select
import signal
import socket
import subprocess
import threading
import time
import unittest
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from pathlib import Path
from typing import Any, ClassVar, TypeVar

import quoin
from testbed.cluster import LOOPBACK, Node, QuoinCluster

PASSWORD = "pässword of app"
# Only a failing test waits this long.
PATIENCE = 60

_Result = TypeVar("_Result")


def in_background(work: Callable[[], _Result]) -> Future[_Result]:
    """Unlike an executor's, the thread does not keep a failed run from ending."""
    future: Future[_Result] = Future()

    def run() -> None:
        try:
            future.set_result(work())
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future


class Relay:
    """Forwards TCP connections to a node. It cannot read them, because they use TLS."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._listener = socket.create_server((LOOPBACK, 0))
        self.url = f"https://{LOOPBACK}:{self._listener.getsockname()[1]}"
        self.is_open = True
        # Once this many more bytes have come from the node, the relay closes in their place.
        self.close_after: int | None = None
        in_background(self._accept)

    def close(self) -> None:
        self.is_open = False
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def reopen(self) -> None:
        self.close_after, self.is_open = None, True

    def _accept(self) -> None:
        while True:
            client = self._listener.accept()[0]
            threading.Thread(target=self._forward, args=[client], daemon=True).start()

    def _forward(self, client: socket.socket) -> None:
        address = self._node.host, self._node.port
        with client, contextlib.suppress(OSError), socket.create_connection(address) as node:
            while self.is_open:
                for source in select.select([client, node], [], [], 0.02)[0]:
                    if not (data := source.recv(1 << 16)) or not self.is_open:
                        return
                    if source is node and self.close_after is not None:
                        self.close_after -= len(data)
                        if self.close_after < 0:
                            self.is_open = False
                            return
                    (node if source is client else client).sendall(data)


class ClusterTest(unittest.TestCase):
    """The tests of a class share a cluster. Each has its own key prefix."""

    cluster: ClassVar[QuoinCluster]
    password_file: ClassVar[Path]

    @classmethod
    def setUpClass(cls) -> None:
        cluster = QuoinCluster(Path(os.environ["QUOIN_BIN"]), tls=True)
        cls.cluster = cls.enterClassContext(cluster)
        cluster.enable_authentication()
        cluster.call(1, "POST", "/v1/roles", {"name": "app"})
        cluster.call(1, "POST", "/v1/roles/app/permit", {"prefix": "app/", "access": "readwrite"})
        cls.add_user("app")
        cls.password_file = cluster.directory / "app-password"
        cls.password_file.write_text(f"{PASSWORD}\n")

    @classmethod
    def add_user(cls, name: str) -> None:
        user = {"name": name, "password": PASSWORD, "roles": ["app"]}
        cls.cluster.call(1, "POST", "/v1/users", user)

    def setUp(self) -> None:
        self.prefix = f"app/{self._testMethodName}/"
        self.key = f"{self.prefix}key"
        self.client = self.connect()

    def as_root(self, method: str, path: str, body: object = None) -> Any:
        return self.cluster.call(self.cluster.leader_node().number, method, path, body)

    def urls(self, first: Node | None = None) -> list[str]:
        nodes = sorted(self.cluster.nodes, key=lambda node: node is not first)
        return [self.cluster.url(node.host, node.port) for node in nodes]

    def connect(self, endpoints: Sequence[str] = (), **options: Any) -> quoin.Client:
        options = {"user": "app", "password": PASSWORD, "cacert": self.cluster.ca_file} | options
        return self.enterContext(quoin.Client(endpoints or self.urls(), **options))

    def connect_through_relay(
        self, *others: str, timeout: float = 15
    ) -> tuple[quoin.Client, Relay]:
        """The client has a token and a connection, so its next request is the next traffic."""
        relay = Relay(self.cluster.leader_node())
        self.addCleanup(relay.close)
        client = self.connect([relay.url, *others], user=None, password=None, token=self.token(),
                              timeout=timeout)  # fmt: skip
        client.get(self.key)
        return client, relay

    def token(self) -> str:
        login = {"user": "app", "password": PASSWORD}
        return str(self.as_root("POST", "/v1/login", login)["token"])

    def issue_certificate(self, name: str, days: int = 1, own_ca: bool = False) -> Path:
        """Returns one file with a certificate for the user app, and its key."""
        tls, stem = self.cluster.directory / "n1/tls", self.cluster.directory / name
        key, request = stem.with_suffix(".key"), stem.with_suffix(".csr")
        signer = ["-CA", f"{tls}/authority.pem", "-CAkey", f"{tls}/authority.key"]
        create = "req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=app"
        command = ["openssl", *create.split(), "-keyout", str(key), "-out", str(request)]
        subprocess.run(command, check=True, capture_output=True)
        command = ["openssl", "x509", "-req", "-in", str(request), "-days", str(days)]
        command += ["-signkey", str(key)] if own_ca else signer
        certificate = subprocess.run(command, check=True, capture_output=True).stdout
        stem.write_bytes(certificate + key.read_bytes())
        return stem

    def wait_for_waiters(self, name: str, count: int) -> None:
        path = f"/v1/locks/{name.replace('/', '%2F')}"
        self.cluster.wait_until(
            f"{count} waiters", lambda: len(self.client.request("GET", path)["waiting"]) == count
        )

    def wait_for_progress(self, progress: Callable[[], int], steps: int) -> None:
        goal = progress() + steps
        self.cluster.wait_until("progress", lambda: progress() >= goal)

    def move_leader(self) -> None:
        self.cluster.wait_until(
            "a move", lambda: self.as_root("POST", "/v1/cluster/leader/transfer")
        )

    @contextlib.contextmanager
    def killed(self, *nodes: Node) -> Iterator[None]:
        self.cluster.kill(*(node.number for node in nodes))
        try:
            yield
        finally:
            self.cluster.start_nodes(*nodes)

    @contextlib.contextmanager
    def frozen(self, node: Node) -> Iterator[None]:
        node.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            node.send_signal(signal.SIGCONT)
            self.cluster.wait_for(node.number, "GET", "/readyz")

    @staticmethod
    def outlast(seconds: float) -> None:
        """For tests that something does not expire, which no condition can show."""
        time.sleep(seconds)
