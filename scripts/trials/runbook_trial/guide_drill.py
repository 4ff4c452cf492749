"""The guides' remaining examples, on the cluster of INSTALL.md."""

import time

import slow_disk
from nspawn import Failed
from runbook import expect
from service_cluster import WEB, ServiceCluster, count_connections


class GuideDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster, self._book = cluster, cluster.book
        self._n1, self._n2, self._n3 = cluster.nodes

    def run(self) -> None:
        cluster, book, n1 = self._cluster, self._book, self._n1
        slow_disk.prepare(self._n3)
        cluster.create_voters()
        n1.must("kvctl put shop/1 apples && kvctl put shop/2 pears")
        written = time.monotonic()
        for heading in ("Check the VIP", "Create a user", "Change settings", "Add an address"):
            book.run(heading)
        book.run("Move an address")
        book.run("Pin an address")
        with cluster.traffic(cluster.server, "serve", 8081, 8082, 8083, 5301, 5302):
            self._balancers()
            # The page restores the state of a minute ago.
            time.sleep(max(0, written + 62 - time.monotonic()))
            book.run("Check the backups")
            book.run("Restore to a point in time")
            expect(n1.must("kvctl get shop/1 && kvctl get shop/2"), "apples", "pears")
            (n1.root / "root/site.yaml").write_text(book.listings("Write the file")[0])
            book.run("Apply the file")
            self._faults()

    def _balancers(self) -> None:
        cluster = self._cluster
        for heading in ("Create a balancer", "Check a balancer", "Create a UDP balancer"):
            self._book.run(heading)
        flows = ("send", "10.0.0.102", 53, 50, cluster.client.address)
        cluster.holder("10.0.0.102")
        with cluster.traffic(cluster.client, *flows) as client:
            if set(count_connections(client)) != {"5301", "5302"}:
                raise Failed("the UDP balancer does not reach both backends")

    def _faults(self) -> None:
        cluster, n1 = self._cluster, self._n1
        n1.must("kvctl balancer rm shop; kvctl balancer rm dns; kvctl leader move --to 1")
        with slow_disk.slow(self._n3):
            cluster.wait_for("kvctl status", "slow disk")
            self._book.run("Find a sick node")
        self._n2.cut_power()
        self._n3.cut_power()
        self._book.run("When the cluster does not serve")
        self._book.run("Take an address without a quorum")
        if cluster.holder(WEB) is not n1:
            raise Failed("the survivor has not taken the address")
