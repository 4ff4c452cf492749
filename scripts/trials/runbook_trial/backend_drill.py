"""What a change of backends costs established connections, before and after a failover."""

import time

from nspawn import Failed
from service_cluster import ServiceCluster, count_connections

_CONNECTIONS = 1000
_BEFORE = {8081: 1, 8082: 1, 8083: 1}
# The weights afterwards, by backend port.
_CHANGES = {
    "no change": _BEFORE,
    "add a fourth backend": {**_BEFORE, 8084: 1},
    "remove a backend": {8082: 1, 8083: 1},
    "double a weight": {**_BEFORE, 8081: 2},
    "drain a backend": {**_BEFORE, 8081: 0},
}
# Four standard deviations of 1,000 connections hashed to 1,024 buckets.
_TOLERANCE = 0.085


def _share(weights: dict[int, int], port: int) -> float:
    return weights.get(port, 0) / sum(weights.values())


class BackendDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster

    def run(self) -> None:
        cluster = self._cluster
        cluster.create()
        for host in cluster.hosts:
            host.must("kvctl setup --balancer")
        with cluster.traffic(cluster.server, "serve", *_BEFORE, 8084):
            # An address for each, so that no port collides with one of an earlier case.
            for number, (name, weights) in enumerate(_CHANGES.items(), 110):
                print(f"==> {name}", flush=True)
                self._measure(f"10.0.0.{number}", weights)

    def _backends(self, weights: dict[int, int]) -> str:
        server = self._cluster.server.address
        return ",".join(f"{server}:{port}={weight}" for port, weight in weights.items())

    def _measure(self, address: str, weights: dict[int, int]) -> None:
        cluster, run = self._cluster, self._cluster.witness.must
        cluster.wait_for_all_nodes()
        run(f"kvctl balancer add shop {address}:80 --backends {self._backends(_BEFORE)}")
        holder = cluster.holder(address)
        cluster.wait_for("kvctl balancer ls", "3 of 3 backends active")
        connect = ("connect", address, 80, _CONNECTIONS, cluster.client.address)
        with cluster.traffic(cluster.client, *connect) as client:
            before = count_connections(client)
            if sum(before.values()) != _CONNECTIONS:
                raise Failed("the balancer does not forward")
            if weights.get(8081) == 0:
                run(f"kvctl balancer drain shop {cluster.server.address}:8081")
            else:
                run(f"kvctl balancer set shop --backends {self._backends(weights)}")
            # No command shows that a weight has reached the kernel; new connections do.
            time.sleep(1)
            with cluster.traffic(cluster.client, *connect) as newcomer:
                new = count_connections(newcomer)
            for port in {*_BEFORE, *weights}:
                share, wanted = new.get(str(port), 0) / _CONNECTIONS, _share(weights, port)
                if abs(share - wanted) > (_TOLERANCE if wanted else 0):
                    raise Failed(f"backend {port} gets {share:.0%} of the new connections")
            if count_connections(client) != before:
                raise Failed("the change broke connections on a live holder")
            holder.cut_power()
            cluster.holder(address)
            lost = 1 - sum(count_connections(client).values()) / _CONNECTIONS
        least = sum(max(0, _share(_BEFORE, port) - _share(weights, port)) for port in _BEFORE)
        print(f"lost: none on the holder, {lost:.1%} in a failover; {least:.1%} had to move")
        if lost > (least + _TOLERANCE if least else 0):
            raise Failed("the failover broke connections whose backend's share is unchanged")
        holder.boot()
        run(f"kvctl address rm {address}")
