"""Reverted machines, and a restore that is rehearsed beside production."""

import shutil
import time

from nspawn import Failed, Machine, wait_until
from runbook import expect
from service_cluster import WEB, ServiceCluster

_DATA = "/var/lib/quoin"


def _holds_web(machine: Machine) -> bool:
    return f" {WEB}/" in machine.must("ip address")


class CopyDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster, self._book = cluster, cluster.book
        self._n1, self._spare = cluster.nodes[0], cluster.server

    def run(self) -> None:
        self._cluster.create_voters()
        self._n1.must("kvctl put shop/1 apples")
        self._revert()
        self._rehearse()

    def _on_all(self, command: str) -> None:
        for node in self._cluster.nodes:
            node.must(command)

    def _wait_for_backup(self, keys: str) -> None:
        def is_backed_up() -> bool:
            return keys in self._n1.run("kvctl restore /var/backups/quoin").text

        wait_until(f"a backup of {keys}", is_backed_up)

    def _revert(self) -> None:
        """Only the data goes back, as if the backups had a disk of their own."""
        cluster, n1 = self._cluster, self._n1
        self._on_all(f"systemctl stop quoin-kvnode && cp -a {_DATA} snapshot")
        self._on_all("systemctl start quoin-kvnode")
        lost = int(n1.must("kvctl --timeout 20s put shop/2 pears").split()[-1])
        self._wait_for_backup("2 keys")
        for node in cluster.nodes:
            node.cut_power()
            shutil.rmtree(node.root / _DATA[1:])
            (node.root / "root/snapshot").rename(node.root / _DATA[1:])
        for node in cluster.nodes:
            node.boot()
        cluster.wait_for("kvctl status -o json", "rolled_back")
        self._book.run("Raise the revision")
        wait_until("the warning's end", lambda: "raise-revision" not in n1.run("kvctl status").text)
        if int(n1.must("kvctl put probe 1").split()[-1]) <= lost:
            raise Failed("a revision was issued twice")
        n1.must("kvctl del probe")
        self._wait_for_backup("1 key")
        self._book.run("Bring back the lost keys")

    def _rehearse(self) -> None:
        cluster, n1, spare = self._cluster, self._n1, self._spare
        n1.must(f"kvctl address add {WEB} --name web --nodes 1,2")
        cluster.holder(WEB)
        # A node backs up its log when it stops.
        n1.must("systemctl restart quoin-kvnode && rm -rf /mnt/offsite/backups")
        n1.must("cp -rT /var/backups/quoin /mnt/offsite/backups")
        shutil.copy(next((n1.root / "root").glob("quoin_*.deb")), spare.root / "root")
        spare.must("apt install ./quoin_*.deb")
        self._book.run("Restore a copy")
        self._book.run("Check the copy")
        print("==> The copy takes no address while production is stopped", flush=True)
        self._on_all("systemctl stop quoin-kvnode")
        spare.must("systemctl restart quoin-kvnode")
        for _ in range(15):
            time.sleep(1)
            if _holds_web(spare):
                raise Failed("the copy has taken production's address")
        self._on_all("systemctl start quoin-kvnode")
        cluster.holder(WEB)
        expect(n1.must("kvctl --timeout 20s get shop/2"), "pears")
        for node in cluster.nodes:
            node.cut_power()
        self._book.run("Put a copy into service")
        wait_until("the enabled copy to take the address", lambda: _holds_web(spare))
        self._book.run("Remove the copy")
        if _holds_web(spare) or (spare.root / "etc/quoin/node.yaml.membership").exists():
            raise Failed("the removed copy has left its address or its record")
