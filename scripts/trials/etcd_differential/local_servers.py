"""Starts an empty etcd and an empty Quoin cluster on loopback."""

import contextlib
import http.client
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from json_gateway import HOST, Gateway

ETCD_CLIENT, ETCD_PEER = 26000, 26001
QUOIN_CLIENTS, QUOIN_PEERS = range(26011, 26014), range(26021, 26024)


def require_free_ports() -> None:
    """The test deletes every key, so it must never reach a server that it did not start."""
    for port in (ETCD_CLIENT, ETCD_PEER, *QUOIN_CLIENTS, *QUOIN_PEERS):
        try:
            socket.create_server((HOST, port)).close()
        except OSError as error:
            raise SystemExit(f"error: cannot listen on port {port}: {error.strerror}") from error


def is_leader(port: int) -> bool | None:
    """None until the node serves reads."""
    gateway = Gateway(port)
    with contextlib.closing(gateway.connection):
        try:
            status = gateway.call("maintenance/status", {})
            # Leases need a cluster level that a new cluster reaches just after its election.
            if "leader" not in status or "error" in gateway.call("lease/leases", {}):
                return None
        except (OSError, ValueError, http.client.HTTPException):
            return None
    return bool(status["leader"] == status["header"]["member_id"])


def find_node(ports: range | list[int], leader: bool, log: Path) -> Gateway:
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        for port in ports:
            if is_leader(port) is leader:
                return Gateway(port)
        time.sleep(0.05)
    raise SystemExit(f"error: no node is ready on ports {list(ports)}:\n{log.read_text()}")


@contextlib.contextmanager
def servers(etcd: Path, programs: Path, follower: bool) -> Iterator[tuple[Gateway, Gateway]]:
    """Yields clients of etcd and of Quoin."""
    require_free_ports()
    with contextlib.ExitStack() as stack:
        data = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        log = data / "log"
        output = stack.enter_context(log.open("a"))

        def start(*command: str | Path) -> None:
            process = subprocess.Popen(command, stdout=output, stderr=output)
            stack.callback(process.wait)
            stack.callback(process.kill)

        client, peer = f"http://{HOST}:{ETCD_CLIENT}", f"http://{HOST}:{ETCD_PEER}"
        start(
            etcd,
            f"--data-dir={data}/etcd",
            "--log-level=error",
            "--unsafe-no-fsync",
            f"--listen-client-urls={client}",
            f"--advertise-client-urls={client}",
            f"--listen-peer-urls={peer}",
            f"--initial-advertise-peer-urls={peer}",
            f"--initial-cluster=default={peer}",
        )
        options = [f"--client-base={QUOIN_CLIENTS[0]}", f"--peer-base={QUOIN_PEERS[0]}"]
        subprocess.run(
            [programs / "kvctl", "cluster", "init", f"--data={data}/quoin", "--vip=none", *options],
            check=True,
            stdout=subprocess.DEVNULL,
        )
        for config in sorted(data.glob("quoin/n*/node.yaml")):
            start(programs / "kvnode", "--config", config)
        gateways = find_node([ETCD_CLIENT], True, log), find_node(QUOIN_CLIENTS, not follower, log)
        for gateway in gateways:
            stack.callback(gateway.connection.close)
        yield gateways
