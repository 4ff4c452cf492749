"""Starts an empty etcd and an empty Quoin cluster on loopback."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

from json_gateway import Gateway
from testbed.cluster import EtcdCluster, QuoinCluster


@contextlib.contextmanager
def servers(etcd: Path, programs: Path, follower: bool) -> Iterator[tuple[Gateway, Gateway]]:
    """Yields clients of etcd and of Quoin."""
    with contextlib.ExitStack() as stack:
        try:
            reference = EtcdCluster(etcd, size=1, ports=26000, flags=["--unsafe-no-fsync"])
            stack.enter_context(reference)
            quoin = stack.enter_context(QuoinCluster(programs, ports=26011))
            leader = quoin.leader_node()
            node = next(node for node in quoin.nodes if (node is not leader) == follower)
            # Leases need a cluster level that a new cluster reaches just after its election.
            quoin.wait_for(node.number, "POST", "/v3/lease/leases", "{}")
        except RuntimeError as error:
            raise SystemExit(f"error: {error}") from error
        gateways = Gateway(reference.nodes[0].port), Gateway(node.port)
        for gateway in gateways:
            stack.callback(gateway.connection.close)
        yield gateways
