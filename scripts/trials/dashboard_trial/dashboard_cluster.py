"""A local cluster for the dashboard trial."""

import json
import re
import socket
from pathlib import Path
from typing import Any

from testbed import network
from testbed.cluster import QuoinCluster, own_session

NODES = (1, 2, 3)
_NETWORK = "192.0.2.0/24"
HOST = "192.0.2.1"


def create_network() -> None:
    """Creates an interface on which the nodes can hold service addresses."""
    network.isolate()
    network.add_bridge("lan0", HOST)
    # A bridge has a carrier only while one of its ports has.
    network.Namespace("neighbor", "192.0.2.2").create("lan0")
    # Balancers need it. The setting belongs to this network namespace.
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")


def listen(port: int) -> socket.socket:
    """A backend that passes TCP checks: the kernel completes the handshakes."""
    return socket.create_server((HOST, port), backlog=4096)


class Cluster(QuoinCluster):
    """Has service addresses, and backups on node 1."""

    root_password: str

    def __init__(self, programs: Path, data: Path, is_secure: bool) -> None:
        super().__init__(programs, data, vip="127.0.0.100:7379", tls=is_secure, prefix=own_session)
        self.add_guards(_NETWORK)
        self.nodes[0].command += ["--backup-to", self.directory / "backups"]
        # The node that requests go to.
        self.node = 1

    def start(self) -> None:
        super().start()
        self.wait_until("the VIP", lambda: self.send(self.leader() or 1, "GET", "/readyz/vip"))
        if self.tls:
            self.enable_authentication()

    def page(self, node: int) -> str:
        return self.url("127.0.0.1", self.client_port(node)) + "/"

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

    def define_address(self, **fields: object) -> None:
        """The nodes share one interface, so none can probe another's addresses from outside."""
        self.post("v1/addresses", probe="off", **fields)

    def put(self, key: str, value: str) -> None:
        self.request(f"v1/kv/{key}", value, "PUT")
