"""A secure cluster with two restricted users, and the programs that act as them."""

import json
import subprocess
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from testbed.cluster import Node, QuoinCluster, own_session
from testbed.process import Command

PROTOCOLS = ("http1", "http2", "grpc", "json")
NOISY_ADDRESS = "127.0.0.3"


def add_user(cluster: QuoinCluster, name: str) -> None:
    """The name is also the password, and the prefix that the user may use."""
    cluster.call(1, "POST", "/v1/roles", {"name": name})
    permission = {"prefix": f"{name}/", "access": "readwrite"}
    cluster.call(1, "POST", f"/v1/roles/{name}/permit", permission)
    cluster.call(1, "POST", "/v1/users", {"name": name, "password": name, "roles": [name]})


class SharedCluster(QuoinCluster):
    """Has the users `noisy` and `victim`."""

    def __init__(
        self, programs: Path, clients: Path, data: Path, settings: Mapping[str, str],
        prefix: Callable[[int], Command],
    ) -> None:  # fmt: skip
        super().__init__(programs, data, tls=True, prefix=lambda n: [*own_session(n), *prefix(n)])
        self._clients = clients
        self._token = ""
        for node in self.nodes:
            node.environment |= {"QUOIN_IO_THREADS": "3", **settings}

    def start(self) -> None:
        super().start()
        self.enable_authentication()
        (self.directory / "root-password").write_text(str(self.root_password))
        for name in "noisy", "victim":
            add_user(self, name)
        login = {"user": "noisy", "password": "noisy"}
        self._token = self.call(1, "POST", "/v1/login", login)["token"]

    def client(self, node: Node, protocol: str, *words: str) -> Command:
        """The command of a role in clients/."""
        source = "127.0.0.2" if words[-1] == "victim" else NOISY_ADDRESS
        return [
            self._clients, f"--endpoint={node.host}:{node.port}", f"--cacert={self.ca_file}",
            f"--protocol={protocol}", f"--source={source}", f"--token={self._token}", *words,
        ]  # fmt: skip

    def run_client(self, node: Node, protocol: str, *words: str) -> Any:
        return json.loads(subprocess.check_output(self.client(node, protocol, *words)))

    def kvctl(self, *words: str | Path) -> str:
        """Runs it as root."""
        environment = {
            "HOME": str(self.directory),
            "QUOIN_ENDPOINTS": ",".join(self.url(node.host, node.port) for node in self.nodes),
            "QUOIN_CACERT": str(self.ca_file),
            "QUOIN_USER": "root",
            "QUOIN_PASSWORD_FILE": str(self.directory / "root-password"),
        }
        command = [self.programs / "kvctl", *words]
        return subprocess.check_output(command, env=environment, text=True)
