"""Connections survive a change of backends that is followed by the holder's power loss."""

import contextlib
import itertools
import time

from nspawn import Failed, NetworkHost
from service_cluster import ServiceCluster, count_connections

_SIZES = (1000, 10_000)
# The percentage of connections that must survive.
_MODES = {"nat": 99, "direct": 100}
_CLIENTS = [f"10.0.0.{number}" for number in range(50, 60)]
# The weights, by the last byte of the backend's address.
_BEFORE = {11: 1, 12: 1, 13: 1}
_CHANGES = {"add": {**_BEFORE, 14: 1}, "drain": {**_BEFORE, 11: 0}, "reweight": {**_BEFORE, 11: 2}}
_SAMPLE = 1000
# Four standard deviations of the sample, hashed to 1,024 buckets.
_TOLERANCE = 0.085


def _option(weights: dict[int, int]) -> str:
    return "--backends " + ",".join(f"10.0.0.{n}:80={weight}" for n, weight in weights.items())


class BackendDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster

    def run(self) -> None:
        cluster = self._cluster
        cluster.create()
        for host in cluster.hosts:
            host.must("kvctl setup --balancer")
        for address in _CLIENTS[1:]:
            cluster.client.must(f"ip address add {address}/24 dev eth0")
        failures = []
        for number, (size, mode, change) in enumerate(itertools.product(_SIZES, _MODES, _CHANGES)):
            name, address = f"{size} connections, {mode}, {change}", f"10.0.0.{110 + number}"
            print(f"==> {name}", flush=True)
            with contextlib.ExitStack() as stack:
                self._start_backends(stack, address if mode == "direct" else None)
                survivors = self._measure(address, size, mode, change)
            print(f"{name}: {survivors} survived", flush=True)
            if survivors * 100 < size * _MODES[mode]:
                failures.append(name)
        if failures:
            raise Failed(f"too many connections broke: {failures}")

    def _start_backends(self, stack: contextlib.ExitStack, direct: str | None) -> None:
        """Each has its own TCP stack, which resets a connection that belongs to another."""
        for number in _CHANGES["add"]:
            backend = NetworkHost(f"backend{number}", f"10.0.0.{number}")
            backend.connect(mac=f"02:00:00:00:00:{number}")
            stack.callback(backend.delete)
            if direct:
                backend.accept_direct(direct)
            stack.enter_context(self._cluster.traffic(backend, "serve", f"80={number}"))

    def _measure(self, address: str, size: int, mode: str, change: str) -> int:
        cluster, run = self._cluster, self._cluster.witness.must
        cluster.wait_for_all_nodes()
        run(f"kvctl balancer add shop {address}:80 --mode {mode} {_option(_BEFORE)}")
        cluster.wait_for("kvctl balancer ls", "3 of 3 backends active")
        cluster.wait_for_standby(address)
        holder = cluster.holder(address)
        with cluster.traffic(cluster.client, "idle", address, 80, size, *_CLIENTS) as client:
            if sum(count_connections(client).values()) != size:
                raise Failed("the balancer does not forward")
            if change == "drain":
                run("kvctl balancer drain shop 10.0.0.11:80")
            else:
                run(f"kvctl balancer set shop {_option(_CHANGES[change])}")
            time.sleep(2)
            if cluster.hosts_with(address) != [holder]:
                raise Failed("the address moved before the power loss")
            holder.cut_power()
            cluster.holder(address)
            survivors = count_connections(client)
            self._check_shares(address, _CHANGES[change])
            run(f"kvctl balancer set shop {_option({12: 1, 13: 3})}")
            time.sleep(1)
            if count_connections(client) != survivors:
                raise Failed("a change broke connections on a live holder")
        holder.boot()
        run(f"kvctl address rm {address}")
        return sum(survivors.values())

    def _check_shares(self, address: str, weights: dict[int, int]) -> None:
        """Connections would also survive if the change had no effect."""
        cluster = self._cluster
        with cluster.traffic(cluster.client, "idle", address, 80, _SAMPLE, *_CLIENTS) as client:
            counts = count_connections(client)
        for number, weight in weights.items():
            share = counts.get(str(number), 0) / _SAMPLE
            if abs(share - weight / sum(weights.values())) > (_TOLERANCE if weight else 0):
                raise Failed(f"backend {number} gets {share:.0%} of the new connections")
