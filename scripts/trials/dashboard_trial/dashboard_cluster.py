"""The clusters of the dashboard trial."""

import json
import re
import socketserver
import threading
from pathlib import Path
from typing import Any

from testbed import network
from testbed.cluster import QuoinCluster, own_session

NODES = (1, 2, 3)
_NETWORK = "192.0.2.0/24"
_MACHINES = [network.Namespace(f"n{node}", f"192.0.2.1{node}") for node in NODES]
# The backends' host.
HOST = _MACHINES[0].address


def create_network() -> None:
    """Creates a network on which the nodes can hold service addresses."""
    network.isolate()
    network.add_bridge("lan0", "192.0.2.1")
    for machine in _MACHINES:
        machine.create("lan0")


def start_backend(port: int) -> None:
    """It closes every connection at once, and runs until the trial ends."""
    with _MACHINES[0].entered():
        server = socketserver.TCPServer((HOST, port), socketserver.BaseRequestHandler)
    threading.Thread(target=server.serve_forever, daemon=True).start()


class Cluster(QuoinCluster):
    """Has service addresses, and backups on node 1."""

    root_password: str

    def __init__(self, programs: Path, data: Path, is_secure: bool, is_local: bool) -> None:
        """Only a local cluster has a VIP and takes new nodes. Only the nodes of another one can
        probe each other's addresses."""
        super().__init__(
            programs,
            data,
            vip="127.0.0.100:7379",
            tls=is_secure,
            machines=() if is_local else [machine.address for machine in _MACHINES],
            prefix=own_session if is_local else lambda n: ["setsid", *_MACHINES[n - 1].prefix],
        )
        self._is_local = is_local
        self.add_guards(_NETWORK, "--forwarding", "ipv4")
        self.nodes[0].command += ["--backup-to", self.directory / "backups"]
        # The node that requests go to.
        self.node = 1

    def start(self) -> None:
        super().start()
        if not self._is_local:
            return
        self.wait_until("the VIP", lambda: self.send(self.leader() or 1, "GET", "/readyz/vip"))
        if self.tls:
            self.enable_authentication()

    def page(self, node: int) -> str:
        return self.url(self.nodes[node - 1].host, self.nodes[node - 1].port) + "/"

    def start_empty_node(self, is_witness: bool = False) -> str:
        """Runs the next node, which is not yet a member, and returns its disk ID."""
        node = self.add_empty_node()
        if is_witness:
            file = node.directory / "node.yaml"
            settings = re.sub(r"(?m)^vip:\n(  .*\n)*", "", file.read_text())
            file.write_text(settings.replace("node:\n", "node:\n  witness: on\n"))
        node.start()
        return str(self.wait_until("the new node", lambda: self.status(node.number))["disk"])

    def request(self, path: str, body: str | None = None, method: str | None = None) -> Any:
        method = method or ("GET" if body is None else "POST")
        return json.loads(self.send(self.node, method, f"/{path}", body))

    def post(self, path: str, **body: object) -> Any:
        return self.request(path, json.dumps(body))

    def put(self, key: str, value: str) -> None:
        self.request(f"v1/kv/{key}", value, "PUT")
