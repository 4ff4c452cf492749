"""Quoin and etcd on that hardware, with TLS and a restricted user."""

import base64
import json
import threading
from abc import ABC, abstractmethod
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import accounts
import certificates
from sick_hardware import NETWORK, VIP, Hardware
from testbed.cluster import Cluster, EtcdCluster, QuoinCluster
from testbed.http_client import HTTPClient

_TIMEOUT = 2
# Larger than a packet, as most objects of Kubernetes are.
_VALUE = "v" * 2000


@dataclass(frozen=True)
class Promise:
    """What a system's status says about further failures."""

    tolerated: int
    warns_of_slow_writes: bool


class System(ABC):
    _token_prefix = ""
    _status_user = accounts.USER

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._tokens: dict[str, str] = {}
        # By thread and node. Handshakes would take more CPU time than the clusters do.
        self._connections: dict[tuple[int, int], HTTPClient] = {}

    def connect(
        self, host: str, timeout: float = _TIMEOUT, user: str = accounts.USER
    ) -> HTTPClient:
        def authorization(renew: bool) -> str:
            if renew or user not in self._tokens:
                with HTTPClient(host, port, timeout, self.cluster.tls) as client:
                    self._tokens[user] = accounts.log_in(client, user)
            return self._token_prefix + self._tokens[user]

        port = self.cluster.nodes[0].port
        return HTTPClient(host, port, timeout, self.cluster.tls, authorization)

    def _query(self, number: int, method: str, path: str) -> Any:
        """Returns None if the node does not respond."""
        key = threading.get_ident(), number
        if key not in self._connections:
            host = self.cluster.nodes[number - 1].host
            self._connections[key] = self.connect(host, user=self._status_user)
        try:
            request = "{}" if method == "POST" else None
            status, body = self._connections[key].request(method, path, request)
        except OSError:
            return None
        return json.loads(body) if status == 200 else None

    @abstractmethod
    def start(self) -> None: ...

    @abstractmethod
    def serving_host(self, leader: int) -> str: ...

    @abstractmethod
    def put(self, client: HTTPClient) -> bool: ...

    @abstractmethod
    def leader(self, observer: int) -> int | None:
        """The leader that the node `observer` knows."""

    @abstractmethod
    def names(self, observer: int, sick: int, resource: str) -> bool:
        """Whether the status shows the fault."""

    @abstractmethod
    def promise(self, observer: int) -> Promise: ...


class Quoin(System):
    _token_prefix = "Bearer "

    def __init__(self, programs: Path, hardware: Hardware) -> None:
        hosts = hardware.hosts
        self._quoin = QuoinCluster(
            programs,
            hardware.disk / "cluster",
            machines=[host.address for host in hosts],
            prefix=lambda number: hosts[number - 1].prefix,
        )
        super().__init__(self._quoin)

    def start(self) -> None:
        self._quoin.add_guards(f"{NETWORK}.0/24")
        for node in self.cluster.nodes:
            node.command += ["--vip-mode", "interface", "--vip-interface", "eth0"]
            node.command += ["--vip-address", VIP]
        self.cluster.start()
        with self.cluster.root_client(self.cluster.nodes[0], 30) as client:
            accounts.add_user(client)
        voters = len(self.cluster.nodes)
        self.cluster.wait_until("all voters", lambda: self.promise(1).tolerated == voters // 2)

    def serving_host(self, leader: int) -> str:
        return VIP

    def put(self, client: HTTPClient) -> bool:
        return client.request("PUT", "/v1/kv/key-1", _VALUE)[0] == 200

    def leader(self, observer: int) -> int | None:
        status = self._query(observer, "GET", "/v1/status")
        return int(status["leader"]["id"]) if status and status["leader"] else None

    def _health(self, observer: int) -> Any:
        cluster = self._query(observer, "GET", "/v1/cluster")
        return cluster["health"] if cluster else {"problems": [], "tolerated_failures": 0}

    def names(self, observer: int, sick: int, resource: str) -> bool:
        codes = {"disk": ("disk_slow", "disk_hung"), "cpu": ("cpu_slow",)}
        for problem in self._health(observer)["problems"]:
            if resource != "network":
                if problem["code"] in codes[resource] and problem["node"] == sick:
                    return True
            elif problem["code"] in ("network_slow", "link_down"):
                if problem["node"] == sick or f" n{sick}" in problem["message"]:
                    return True
            # To its peers, a node that receives nothing is as good as dead.
            elif (
                problem["code"] == "node_unreachable"
                and problem["node"] == sick
                and self._query(sick, "GET", "/v1/status") is None
            ):
                return True
        return False

    def promise(self, observer: int) -> Promise:
        health = self._health(observer)
        codes = {problem["code"] for problem in health["problems"]}
        return Promise(health["tolerated_failures"], bool(codes & {"failover_slow", "writes_slow"}))


class Etcd(System):
    """Having no VIP, its client is told the leader."""

    # Only root may read etcd's status.
    _status_user = accounts.ROOT

    def __init__(self, program: Path, hardware: Hardware) -> None:
        hosts = hardware.hosts
        addresses = [host.address for host in hosts]
        cluster = EtcdCluster(
            program, hardware.disk / "cluster", len(hosts), ports=2379, tls=True,
            machines=addresses, prefix=lambda number: hosts[number - 1].prefix,
        )  # fmt: skip
        super().__init__(cluster)
        flags = certificates.secure_etcd(self.cluster, addresses)
        for node in self.cluster.nodes:
            node.command += flags
        self._numbers: dict[str, int] = {}

    def start(self) -> None:
        self.cluster.start()
        for node in self.cluster.nodes:
            self._numbers[self.cluster.status(node.number)["header"]["member_id"]] = node.number
        with self.cluster.root_client(self.cluster.nodes[0], 30) as client:
            accounts.enable(client)

    def serving_host(self, leader: int) -> str:
        return self.cluster.nodes[leader - 1].host

    def put(self, client: HTTPClient) -> bool:
        key, value = (base64.b64encode(text.encode()).decode() for text in ("key-1", _VALUE))
        body = json.dumps({"key": key, "value": value})
        return client.request("POST", "/v3/kv/put", body)[0] == 200

    def leader(self, observer: int) -> int | None:
        status = self._query(observer, "POST", "/v3/maintenance/status")
        return self._numbers.get(status.get("leader")) if status else None

    def _is_healthy(self, number: int) -> bool:
        health = self._query(number, "GET", "/health")
        return bool(health and health["health"] == "true")

    def names(self, observer: int, sick: int, resource: str) -> bool:
        """etcd names no resource, so a failed check of only that member is accepted."""
        return not self._is_healthy(sick) and self._is_healthy(observer)

    def promise(self, observer: int) -> Promise:
        healthy = sum(self._is_healthy(node.number) for node in self.cluster.nodes)
        return Promise(max(0, healthy - len(self.cluster.nodes) // 2 - 1), False)
