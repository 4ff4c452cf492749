"""Where leadership and addresses go: a witness, a preferred node, active/active, and a group."""

import time

from nspawn import Failed, wait_until
from runbook import expect
from service_cluster import ServiceCluster

_PREFERRED_SECONDS = 3


class PlacementDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster

    def run(self) -> None:
        self._cluster.create()
        self._witness()
        self._preferred_leader()
        self._active_active()
        self._group()

    def _witness(self) -> None:
        print("==> A witness with the only copy of a write is elected, and hands over", flush=True)
        cluster = self._cluster
        n1, n2 = cluster.hosts
        n2.must("systemctl stop quoin-kvnode")
        n1.must("kvctl put last-write kept --timeout 20s")
        n1.cut_power()
        # Node 2's log is shorter, so only the witness can win this election.
        n2.must("systemctl start quoin-kvnode")
        wait_until("the witness to hand over", lambda: cluster.leader() is n2)
        expect(n2.must("kvctl get last-write"), "kept")
        n1.boot()
        cluster.wait_for_all_nodes()
        print(n1.run("kvctl leader move 3").text, end="", flush=True)
        wait_until("the witness to hand over", lambda: cluster.leader() is not cluster.witness)

    def _preferred_leader(self) -> None:
        print("==> A preferred node takes leadership back after its delay", flush=True)
        cluster = self._cluster
        n1, n2 = cluster.hosts
        configuration = n2.root / "etc/quoin/node.yaml"
        original = configuration.read_text()
        preferred = f"\nnode:\n  preferred: {_PREFERRED_SECONDS}s\n"
        configuration.write_text(original.replace("\nnode:\n", preferred))
        n2.must("systemctl restart quoin-kvnode")
        wait_until("node 2 to lead", lambda: cluster.leader() is n2)
        began = time.monotonic()
        n1.must("kvctl leader move 1")
        wait_until("node 2 to lead again", lambda: cluster.leader() is n2)
        seconds = time.monotonic() - began
        print(f"after {seconds:.1f} s", flush=True)
        if seconds < _PREFERRED_SECONDS:
            raise Failed("the preferred node did not wait for its delay")
        configuration.write_text(original)
        n2.must("systemctl restart quoin-kvnode")
        cluster.wait_for_all_nodes()

    def _active_active(self) -> None:
        print("==> Active/active addresses spread again after a drain", flush=True)
        cluster, run = self._cluster, self._cluster.witness.must
        addresses = [f"10.0.0.{number}" for number in range(71, 75)]
        for address in addresses:
            run(f"kvctl address add {address} --name shop --failback 10s")

        def spread() -> list[int]:
            listings = [host.must("ip address") for host in cluster.hosts]
            return [sum(f" {address}/" in text for address in addresses) for text in listings]

        wait_until("two addresses on each host", lambda: spread() == [2, 2])
        run("kvctl node drain 1 --timeout 20s")
        wait_until("all addresses on node 2", lambda: spread() == [0, 4])
        run("kvctl node undrain 1")
        began = time.monotonic()
        wait_until("the addresses to spread again", lambda: spread() == [2, 2])
        print(f"after {time.monotonic() - began:.1f} s", flush=True)

    def _group(self) -> None:
        print("==> The addresses of a group move together", flush=True)
        cluster = self._cluster
        first, *others = group = ["10.0.0.75", "10.0.0.76", "10.0.0.77"]
        cluster.witness.must(f"kvctl address add {first} --group {','.join(others)}")
        holder = cluster.holder(first)
        for is_planned in (True, False):
            successor = cluster.other_host(holder)
            if is_planned:
                cluster.move(first, successor)
            else:
                holder.cut_power()
            for address in group:
                if cluster.holder(address) is not successor:
                    raise Failed(f"{address} did not move with its group")
            holder = successor
