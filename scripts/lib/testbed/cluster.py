"""Clusters of Quoin or etcd whose nodes are children of this process."""

import base64
import contextlib
import json
import os
import re
import secrets
import select
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from testbed.http_client import HTTPClient
from testbed.process import Command, Process

LOOPBACK = "127.0.0.1"
START_SECONDS = 60
_PROBE_SECONDS = 5
# The default distance between a node's client port and its peer port.
_PEER_OFFSET = 10
# The port that `kvctl cluster init --machine` and `kvnode join` choose.
_MACHINE_PORT = 7379


def own_session(_: int) -> Command:
    """A prefix that starts a node as `kvctl cluster up` does. Linux shares the CPU between sessions
    first, so such a node does not compete with each thread of its clients."""
    return ["setsid"]


class Node(Process):
    def __init__(self, cluster: "Cluster", number: int, command: Command, host: str, port: int):
        super().__init__(command, cluster.directory / f"n{number}.log", cluster.environment)
        self.number, self.host, self.port = number, host, port
        self.directory = cluster.directory / f"n{number}"


class Cluster(ABC):
    """A `with` block starts the nodes, and ends by killing them and deleting their data.

    Nodes are numbered from 1. A node's `command` and `environment` can be extended until it starts.
    """

    name: str
    _readiness_path: str

    def __init__(
        self, directory: Path | None, ports: int, environment: Mapping[str, str] | None
    ) -> None:
        """`directory` is emptied; None selects a temporary one. `ports` is the client port of node
        1. An `environment` replaces the one that the nodes would inherit."""
        self.directory = (directory or Path(tempfile.mkdtemp(prefix=f"{self.name}-"))).resolve()
        self.environment = environment
        self.nodes: list[Node] = []
        self.ca_file: Path | None = None
        self.tls: ssl.SSLContext | None = None
        self.root_password: str | None = None
        self._ports = ports
        if directory:
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir(parents=True)

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as on_failure:
            on_failure.callback(self.remove)
            self.start()
            on_failure.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.remove()

    def start(self) -> None:
        """The first start, which returns when every node is ready."""
        self.start_nodes(*self.nodes)

    def start_nodes(self, *nodes: Node) -> None:
        """Returns when they are ready, which needs a quorum."""
        for node in nodes:
            # Another cluster's node would respond instead, and receive the test's writes.
            with socket.socket() as probe:
                if node.host == LOOPBACK and probe.connect_ex((node.host, node.port)) == 0:
                    raise RuntimeError(f"port {node.port} is in use: stop what listens there")
        for node in nodes:
            node.start()
        for node in nodes:
            self.wait_for(node.number, "GET", self._readiness_path)

    def stop(self) -> None:
        for node in self.nodes:
            node.send_signal(signal.SIGTERM)
        for node in self.nodes:
            node.stop()

    def kill(self, *numbers: int) -> None:
        """Kills these nodes together, so that no failover completes in between."""
        for number in numbers:
            self.nodes[number - 1].send_signal(signal.SIGKILL)
        for number in numbers:
            self.nodes[number - 1].kill()

    def close(self) -> None:
        """Ends every process, and keeps the data and the logs."""
        for node in self.nodes:
            node.kill()

    def remove(self) -> None:
        self.close()
        shutil.rmtree(self.directory, ignore_errors=True)

    def check_alive(self) -> None:
        for node in self.nodes:
            if node.process and not node.is_running:
                raise RuntimeError(f"{self.name}: node {node.number} exited:\n{node.log_tail()}")

    def wait_until(self, goal: str, condition: Callable[[], Any]) -> Any:
        """Returns the first true result. An OSError counts as false."""
        deadline = time.monotonic() + START_SECONDS
        cause = ""
        while time.monotonic() < deadline:
            self.check_alive()
            try:
                if result := condition():
                    return result
            except OSError as error:
                cause = f": {error}"
            time.sleep(0.02)
        raise RuntimeError(f"{self.name}: waited {START_SECONDS} s for {goal}{cause}")

    def wait_for(self, number: int, method: str, path: str, body: str | None = None) -> None:
        """Repeats a request until it succeeds."""
        self.wait_until(
            f"{method} {path} at node {number}",
            lambda: self.send(number, method, path, body, _PROBE_SECONDS) is not None,
        )

    def use_tls(self, ca_file: Path) -> None:
        self.ca_file = ca_file
        self.tls = ssl.create_default_context(cafile=ca_file)

    def url(self, host: str, port: int) -> str:
        return f"{'https' if self.tls else 'http'}://{host}:{port}"

    def client_port(self, number: int) -> int:
        return self._ports + number - 1

    def root_client(self, node: Node, timeout: float) -> HTTPClient:
        login = "Basic " + base64.b64encode(f"root:{self.root_password}".encode()).decode()
        authorization = (lambda _: login) if self.root_password else None
        return HTTPClient(node.host, node.port, timeout, self.tls, authorization)

    def send(
        self, number: int, method: str, path: str, body: str | None = None, timeout: float = 120
    ) -> bytes:
        """Sends one request as root. Every failure, including an error status, is an OSError."""
        with self.root_client(self.nodes[number - 1], timeout) as client:
            status, response = client.request(method, path, body)
        if not 200 <= status < 300:
            raise ConnectionError(f"{method} {path} at node {number}: {status} {response[:300]!r}")
        return response

    def call(self, number: int, method: str, path: str, body: object = None) -> Any:
        """Like `send`, with JSON in both directions."""
        text = None if body is None else json.dumps(body)
        return json.loads(self.send(number, method, path, text))

    def status(self, number: int) -> Any:
        """The node's status document, or None if it does not respond."""
        try:
            return json.loads(self._request_status(number))
        except OSError:
            return None

    def leader(self) -> int | None:
        for node in self.nodes:
            if node.is_running and (status := self.status(node.number)) and self._leads(status):
                return node.number
        return None

    def leader_node(self) -> Node:
        """Waits until there is a leader."""
        return self.nodes[int(self.wait_until("a leader", self.leader)) - 1]

    @abstractmethod
    def _request_status(self, number: int) -> bytes: ...

    @abstractmethod
    def _leads(self, status: Any) -> bool: ...


class QuoinCluster(Cluster):
    name = "quoin"
    _readiness_path = "/readyz"

    def __init__(
        self,
        programs: Path,
        directory: Path | None = None,
        size: int = 3,
        *,
        ports: int = 7381,
        vip: str = "none",
        tls: bool = False,
        machines: Sequence[str] = (),
        prefix: Callable[[int], Command] = lambda _: (),
        environment: Mapping[str, str] | None = None,
    ) -> None:
        """`prefix` returns the command that wraps a node, such as a namespace's or taskset.

        The nodes are on the loopback address, unless `machines` lists an IP address for each. Then
        they have TLS, authentication and the default ports, and no `vip`.
        """
        super().__init__(directory, ports, environment)
        self.programs = programs
        self._prefix = prefix
        self.guards: list[Process] = []
        self._join_tokens: list[str] = []
        try:
            if machines:
                self._create_on_machines(machines)
            else:
                options = [f"--client-base={ports}", f"--peer-base={ports + _PEER_OFFSET}"]
                options += [f"--nodes={size}", f"--vip={vip}", *(["--secure"] if tls else [])]
                self._kvctl(1, self.directory, "cluster", "init", *options)
                for _ in range(size):
                    self._add_node()
        except BaseException:
            self.remove()
            raise
        if tls or machines:
            self.use_tls(self.directory / "n1/tls/authority.pem")

    def _kvctl(self, number: int, data: Path, *words: str) -> str:
        command = [*self._prefix(number), self.programs / "kvctl", *words, f"--data={data}"]
        return subprocess.check_output(command, text=True)

    def _add_node(self, machine: str | None = None) -> Node:
        number = len(self.nodes) + 1
        # A join would resume any node that it finds in its directory.
        parent = self.directory / f"machine{number}" if machine and number > 1 else self.directory
        file = parent / f"n{number}/node.yaml"
        command = [*self._prefix(number), self.programs / "kvnode", "--config", file]
        host, port = (machine, _MACHINE_PORT) if machine else (LOOPBACK, self.client_port(number))
        self.nodes.append(Node(self, number, command, host, port))
        self.nodes[-1].directory = file.parent
        return self.nodes[-1]

    def _create_on_machines(self, machines: Sequence[str]) -> None:
        options = f"--machine={machines[0]}", f"--machines={len(machines)}"
        instructions = self._kvctl(1, self.directory, "cluster", "init", *options)
        self._join_tokens = re.findall(r"kvnode join (\S+)", instructions)
        for machine in machines:
            self._add_node(machine)
        self.root_password = (self.directory / "root-password").read_text().strip()

    def start(self) -> None:
        for guard in self.guards:
            guard.start()
        if not self._join_tokens:
            return super().start()
        self.start_nodes(self.nodes[0])
        for node, token in zip(self.nodes[1:], self._join_tokens, strict=True):
            self._create_by_starting(node, "member", "join", token, "--detach")
            self.start_nodes(node)

    def _create_by_starting(self, node: Node, *words: str) -> None:
        """kvctl creates a later node's files only by starting it. That process is not our child and
        could outlive us, so it is killed."""
        self._kvctl(node.number, node.directory.parent, *words)
        status = self.wait_until(f"node {node.number}", lambda: self.status(node.number))
        process = os.pidfd_open(status["node"]["pid"])
        signal.pidfd_send_signal(process, signal.SIGKILL)
        select.select([process], [], [], START_SECONDS)
        os.close(process)

    def close(self) -> None:
        super().close()
        # After SIGKILL, a guard would leave its addresses and firewall rules behind.
        for guard in self.guards:
            guard.stop()

    def add_guards(self, networks: str, *flags: str) -> None:
        """Gives each node a vipguard for service addresses in `networks`. Call it after
        `network.isolate`, because the sockets are in /run, and before `start`."""
        for node in self.nodes:
            path = f"/run/vipguard-{node.number}.sock"
            options = ["--socket", path, "--networks", networks, *flags]
            command = [*self._prefix(node.number), self.programs / "vipguard", *options]
            self.guards.append(Process(command, self.directory / f"guard{node.number}.log"))
            node.environment |= {"QUOIN_VIP_GUARD": path, "QUOIN_ADDRESSES_NETWORKS": networks}

    def enable_authentication(self) -> None:
        password = secrets.token_hex(16)
        self.wait_for(1, "POST", "/v1/auth/enable", json.dumps({"password": password}))
        self.root_password = password

    def add_empty_node(self) -> Node:
        """Creates the next node, which is not a member and is not running."""
        node = self._add_node()
        self._create_by_starting(node, "cluster", "up", f"--node={node.number}", "--empty")
        return node

    def _request_status(self, number: int) -> bytes:
        return self.send(number, "GET", "/v1/status", None, _PROBE_SECONDS)

    def _leads(self, status: Any) -> bool:
        return bool(status["node"]["role"] == "leader")


class EtcdCluster(Cluster):
    """A static cluster with etcd's defaults. With `tls`, the caller adds the certificates."""

    name = "etcd"
    _readiness_path = "/health"

    def __init__(
        self,
        program: Path,
        directory: Path | None = None,
        size: int = 3,
        *,
        ports: int,
        tls: bool = False,
        names: Sequence[str] = (),
        flags: Sequence[str] = (),
        machines: Sequence[str] = (),
        prefix: Callable[[int], Command] = lambda _: (),
        environment: Mapping[str, str] | None = None,
    ) -> None:
        """With `machines`, each node has one of these IP addresses, and all have the same ports."""
        super().__init__(directory, ports, environment)
        self._scheme, self._machines = "https" if tls else "http", machines
        members = dict(enumerate(names or [f"n{n + 1}" for n in range(size)], start=1))
        peers = ",".join(f"{name}={self.peer_url(number)}" for number, name in members.items())
        for number, name in members.items():
            host, port = self._endpoint(number)
            client, peer = f"{self._scheme}://{host}:{port}", self.peer_url(number)
            command: Command = [
                *prefix(number),
                program, "--name", name, "--data-dir", self.directory / f"n{number}",
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", peers, "--initial-cluster-state", "new",
                "--log-level", "error", *flags,
            ]  # fmt: skip
            self.nodes.append(Node(self, number, command, host, port))

    def _endpoint(self, number: int) -> tuple[str, int]:
        if self._machines:
            return self._machines[number - 1], self._ports
        return LOOPBACK, self.client_port(number)

    def peer_url(self, number: int) -> str:
        host, port = self._endpoint(number)
        return f"{self._scheme}://{host}:{port + _PEER_OFFSET}"

    def _request_status(self, number: int) -> bytes:
        return self.send(number, "POST", "/v3/maintenance/status", "{}", _PROBE_SECONDS)

    def _leads(self, status: Any) -> bool:
        return bool(status.get("leader") == status["header"]["member_id"])
