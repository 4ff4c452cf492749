"""A local cluster for the dashboard trial. It needs a network namespace of its own."""

import base64
import json
import os
import re
import select
import signal
import socket
import ssl
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

NODES = (1, 2, 3)
_NETWORK = "192.0.2.0/24"
HOST = "192.0.2.1"


def create_network() -> None:
    """Creates an interface on which the nodes can hold service addresses."""
    for command in (
        "link set lo up",
        "link add lan0 type veth peer name lan1",
        # Otherwise the far end responds to ARP probes, which looks like an address conflict.
        "link set lan1 arp off up",
        f"address add {HOST}/24 dev lan0",
        "link set lan0 up",
    ):
        subprocess.run(["ip", *command.split()], check=True)
    # Balancers need it. The setting belongs to this network namespace.
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")


def listen(port: int) -> socket.socket:
    """A backend that passes TCP checks: the kernel completes the handshakes."""
    return socket.create_server((HOST, port), backlog=4096)


class Cluster:
    def __init__(self, programs: Path, data: Path, is_secure: bool) -> None:
        self._programs = programs
        self._data = data
        self._is_secure = is_secure
        # The node that requests go to.
        self.node = 1

    @property
    def root_password(self) -> str:
        return (self._data / "root-password").read_text().strip()

    def url(self, node: int) -> str:
        return f"{'https' if self._is_secure else 'http'}://127.0.0.1:{7380 + node}/"

    def run(self, *words: str) -> None:
        command = [str(self._programs / "kvctl"), "cluster", *words, "--data", str(self._data)]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    @contextmanager
    def running(self) -> Iterator[None]:
        with ExitStack() as cleanup:
            self.run("up", "--fresh", "--detach", *(["--secure"] if self._is_secure else []))
            self.run("down")
            scratch = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
            for node in NODES:
                guard = cleanup.enter_context(self._configure(node, scratch))
                cleanup.callback(guard.terminate)
            cleanup.callback(self.run, "down")
            self.run("up", "--detach")
            yield

    def _configure(self, node: int, scratch: Path) -> subprocess.Popen[bytes]:
        """Enables service addresses, and backups on node 1. Returns the node's vipguard."""
        path = scratch / f"guard{node}"
        file = self._data / f"n{node}" / "node.yaml"
        settings = file.read_text().replace("vip:\n", f"vip:\n  guard: {path}\n")
        settings += f"addresses:\n  networks: {_NETWORK}\n"
        if node == 1:
            settings += f"backup:\n  to: {scratch / 'backups'}\n"
        file.write_text(settings)
        command = [str(self._programs / "vipguard"), "--socket", str(path)]
        return subprocess.Popen([*command, "--networks", _NETWORK], stderr=subprocess.DEVNULL)

    @contextmanager
    def witness(self, node: int) -> Iterator[str]:
        """Runs a witness that is not yet a member, and yields its disk ID."""
        # Only starting a node creates its configuration file.
        self.run("up", "--node", str(node), "--empty")
        self.kill(node)
        file = self._data / f"n{node}" / "node.yaml"
        settings = re.sub(r"(?m)^vip:\n(  .*\n)*", "", file.read_text())
        file.write_text(settings.replace("node:\n", "node:\n  witness: on\n"))
        # `cluster up` would rewrite the file, or wait until the node has joined.
        command = [str(self._programs / "kvnode"), "--config", str(file)]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
            try:
                yield self._wait_for_status(node)["disk"]
            finally:
                process.kill()

    def _wait_for_status(self, node: int) -> Any:
        end = time.monotonic() + 30
        while time.monotonic() < end:
            with suppress(OSError):
                return self.request("v1/status", node=node)
            time.sleep(0.05)
        raise TimeoutError(f"node {node} did not start")

    def request(
        self, path: str, body: str | None = None, method: str | None = None, node: int = 0
    ) -> Any:
        data = None if body is None else body.encode()
        request = urllib.request.Request(self.url(node or self.node) + path, data, method=method)
        handlers: list[urllib.request.BaseHandler] = [urllib.request.ProxyHandler({})]
        if self._is_secure:
            context = ssl.create_default_context(cafile=self._data / "n1/tls/authority.pem")
            handlers.append(urllib.request.HTTPSHandler(context=context))
            login = base64.b64encode(f"root:{self.root_password}".encode()).decode()
            request.add_header("Authorization", f"Basic {login}")
        with urllib.request.build_opener(*handlers).open(request, timeout=30) as response:
            return json.load(response)

    def post(self, path: str, **body: object) -> Any:
        return self.request(path, json.dumps(body))

    def put(self, key: str, value: str) -> None:
        self.request(f"v1/kv/{key}", value, "PUT")

    def leader(self) -> int:
        return int(self.request("v1/cluster")["leader"])

    def kill(self, *nodes: int) -> None:
        """Kills them together, so that no failover completes in between, and awaits their exit."""
        pids = [self.request("v1/status", node=node)["node"]["pid"] for node in nodes]
        processes = [os.pidfd_open(pid) for pid in pids]
        for process in processes:
            signal.pidfd_send_signal(process, signal.SIGKILL)
        for process in processes:
            select.select([process], [], [], 30)
            os.close(process)
