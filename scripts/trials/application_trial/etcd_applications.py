"""Unmodified applications that keep their state in etcd, each with a request that needs it."""

import json
import secrets
import shutil
import socket
import struct
import sys
from abc import ABC, abstractmethod
from pathlib import Path
from urllib.parse import quote

from testbed.cluster import LOOPBACK, QuoinCluster
from testbed.http_client import HTTPClient
from testbed.process import Command, Process

VIP = "127.0.0.100:7379"
_REQUEST_SECONDS = 20


def as_root(cluster: QuoinCluster, method: str, path: str, body: str | None = None) -> bytes:
    """Repeats the request through a failover."""
    responses = cluster.wait_until(
        f"{method} {path}", lambda: [cluster.send(cluster.leader_node().number, method, path, body)]
    )
    return bytes(responses[0])


def _request(port: int, method: str, target: str, body: bytes | None = None) -> bytes:
    with HTTPClient(LOOPBACK, port, _REQUEST_SECONDS) as client:
        status, response = client.request(method, target, body)
    if status >= 300:
        raise ConnectionError(f"{method} {target}: {status} {response[:300]!r}")
    return response


def _expect(expected: bytes, found: bytes) -> None:
    if found != expected:
        raise ConnectionError(f"expected {expected[:40]!r}, and received {found[:40]!r}")


class Application(ABC):
    """Its user and role have its `name`, and `access` to its `prefixes` only."""

    name: str
    access: str
    prefixes: tuple[str, ...]

    def __init__(self, cluster: QuoinCluster) -> None:
        self.cluster, self.password = cluster, secrets.token_hex(16)
        self.directory = cluster.directory / self.name
        self.directory.mkdir()
        self.endpoints = [f"{node.host}:{node.port}" for node in cluster.nodes]
        as_root(cluster, "POST", "/v1/roles", json.dumps({"name": self.name}))
        for prefix in self.prefixes:
            self.permit(self.access, prefix)
        user = {"name": self.name, "password": self.password, "roles": [self.name]}
        as_root(cluster, "POST", "/v1/users", json.dumps(user))
        self.process = Process(self._configure(), self.directory / "log")

    def permit(self, access: str, prefix: str) -> None:
        permission = json.dumps({"prefix": prefix, "access": access})
        as_root(self.cluster, "POST", f"/v1/roles/{self.name}/permit", permission)

    def _put(self, key: str, value: str) -> None:
        as_root(self.cluster, "PUT", f"/v1/kv/{quote(key, safe='')}", value)

    @abstractmethod
    def _configure(self) -> Command:
        """Writes the application's files, and returns its command."""

    def prepare(self, step: int) -> None:  # noqa: B027
        """Writes what an application that only reads must serve at this step."""

    @abstractmethod
    def request(self, step: int) -> None:
        """Raises an OSError unless the application serves this step's data, which no cache has."""


class PythonEtcd3(Application):
    # etcd3 stores its locks under /locks/.
    name, access, prefixes = "etcd3", "readwrite", ("python/", "/locks/python/")
    _port = 8000

    def __init__(self, cluster: QuoinCluster) -> None:
        self._may_read_shared = False
        super().__init__(cluster)
        self._put("shared/key", "shared")

    def permit(self, access: str, prefix: str) -> None:
        super().permit(access, prefix)
        self._may_read_shared |= prefix == "shared/"

    def _configure(self) -> Command:
        # The library takes one endpoint.
        service = Path(__file__).with_name("etcd3_service.py")
        login = str(self.cluster.ca_file), self.name, self.password
        return [sys.executable, "-B", service, str(self._port), VIP, *login]

    def request(self, step: int) -> None:
        _expect(b"%d" % step, _request(self._port, "GET", f"/write/{step}"))
        try:
            shared = _request(self._port, "GET", "/read/shared/key")
        except ConnectionError as error:
            if "PERMISSION_DENIED" not in str(error):
                raise
            shared = b"denied"
        _expect(b"shared" if self._may_read_shared else b"denied", shared)


class Traefik(Application):
    """Watches its keys, and reads them all again after each change."""

    name, access, prefixes = "traefik", "read", ("traefik",)
    _port = 8001

    def _configure(self) -> Command:
        self._put("traefik/http/routers/step/service", "ping@internal")
        etcd = {
            "endpoints": self.endpoints,
            "username": self.name,
            "password": self.password,
            "tls": {"ca": str(self.cluster.ca_file)},
        }
        configuration = {
            "global": {"checkNewVersion": False, "sendAnonymousUsage": False},
            "entryPoints": {"web": {"address": f"{LOOPBACK}:{self._port}"}},
            "ping": {"manualRouting": True},
            "providers": {"providersThrottleDuration": "10ms", "etcd": etcd},
        }
        (file := self.directory / "traefik.yaml").write_text(json.dumps(configuration))
        return ["traefik", f"--configFile={file}"]

    def prepare(self, step: int) -> None:
        self._put("traefik/http/routers/step/rule", f"Path(`/{step}`)")

    def request(self, step: int) -> None:
        _expect(b"OK", _request(self._port, "GET", f"/{step}"))


class SeaweedFS(Application):
    """Its filer stores the directory tree in etcd."""

    name, access, prefixes = "seaweedfs", "readwrite", ("seaweedfs.",)
    _port = 8888

    def _configure(self) -> Command:
        shutil.copy(str(self.cluster.ca_file), self.directory / "authority.pem")
        (self.directory / "filer.toml").write_text(
            f"""
            [etcd]
            enabled = true
            servers = "{",".join(self.endpoints)}"
            username = "{self.name}"
            password = "{self.password}"
            key_prefix = "seaweedfs."
            timeout = "20s"
            tls_ca_file = "authority.pem"
            """
        )
        # weed creates sockets with fixed names in /tmp, so its directory is mounted there. The
        # program is opened first, because the mount may hide it.
        script = """exec 3<"$(command -v weed)" && mount --bind "$0" /tmp && cd /tmp &&
            TMPDIR=/tmp exec /proc/self/fd/3 "$@" """
        return [
            "unshare", "--mount", "sh", "-c", script, self.directory,
            "server", "-dir=.", f"-ip={LOOPBACK}",
            "-master.peers=none", "-master.telemetry=false", "-master.volumeSizeLimitMB=16",
            "-volume.max=100", "-volume.minFreeSpace=0", "-filer", f"-filer.port={self._port}",
        ]  # fmt: skip

    def request(self, step: int) -> None:
        content = b"step %d\n" % step * 1000
        _request(self._port, "PUT", f"/files/{step}", content)
        _expect(content, _request(self._port, "GET", f"/files/{step}"))
        # Without a valid filer.toml, the filer would use a local database instead.
        path = f"/v1/kv/seaweedfs.%2Ffiles%00{step}"
        self.cluster.send(self.cluster.leader_node().number, "GET", path)


class CoreDNS(Application):
    """Reads a key for each query. It is configured as in docs/guides/RECIPES.md."""

    name, access, prefixes = "coredns", "read", ("/skydns/",)
    _port = 8053

    def _configure(self) -> Command:
        (file := self.directory / "Corefile").write_text(
            f"""
            example.internal:{self._port} {{
                bind {LOOPBACK}
                errors
                etcd {{
                    endpoint {" ".join(f"https://{endpoint}" for endpoint in self.endpoints)}
                    tls {self.cluster.ca_file}
                    credentials {self.name} {self.password}
                }}
            }}
            """
        )
        return ["coredns", "-conf", file]

    @staticmethod
    def _address(step: int) -> bytes:
        return bytes([10]) + step.to_bytes(3)

    def prepare(self, step: int) -> None:
        record = {"host": socket.inet_ntoa(self._address(step))}
        self._put("/skydns/internal/example/db", json.dumps(record))

    def request(self, step: int) -> None:
        # One question, for the A record of db.example.internal (RFC 1035, section 4.1).
        header = struct.pack(">6H", step, 0, 1, 0, 0, 0)
        question = b"\x02db\x07example\x08internal\x00" + struct.pack(">2H", 1, 1)
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(_REQUEST_SECONDS)
            udp.connect((LOOPBACK, self._port))
            udp.send(header + question)
            response = udp.recv(512)
        if code := response[3] & 0xF:
            raise ConnectionError(f"the DNS response has the error code {code}")
        _expect(self._address(step), response[-4:])


APPLICATIONS: list[type[Application]] = [PythonEtcd3, Traefik, SeaweedFS, CoreDNS]
