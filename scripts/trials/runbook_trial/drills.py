"""What happens to the machines around each section of the runbook, and what must hold after it."""

import argparse
import contextlib
import pathlib
import shutil
import signal
import sys
import time
from collections.abc import Callable

from backend_drill import BackendDrill
from bird_drill import BirdDrill
from cloud_drill import CloudDrill
from copy_drill import CopyDrill
from fault_drill import FaultDrill
from fleet_drill import FleetDrill
from guide_drill import GuideDrill
from host_drill import HostDrill
from interference_drill import InterferenceDrill
from kubernetes_drill import KubernetesDrill
from maintenance_drill import MaintenanceDrill
from neighbor_drill import NeighborDrill
from nspawn import Failed, Machine, prepare_network, wait_until
from pair_drill import PairDrill
from permission_drill import PermissionDrill
from pin_drill import PinDrill
from placement_drill import PlacementDrill
from protocol_drill import ProtocolDrill
from routing_drill import RoutingDrill
from runbook import PASSWORD, Runbook, expect, rejected
from service_cluster import ServiceCluster
from service_drill import ServiceDrill
from site_drill import SiteDrill
from throughput_drill import ThroughputDrill
from unit_drill import UnitDrill
from upgrade_drill import UpgradeDrill
from vault_drill import VaultDrill

_ADDRESSES = {
    "n1": "0.1", "n2": "0.2", "n3": "0.3", "n4": "0.4", "laptop": "0.50",
    "s4": "1.4", "s5": "1.5", "s6": "1.6",
}  # fmt: skip
_VIP = "10.0.0.100"
_CONFIGURATION = "/etc/quoin/node.yaml"
_INSTALL = "apt install ./quoin_*.deb"
# Each gets new machines, and the seed.
_SERVICE_DRILLS: dict[str, Callable[[ServiceCluster, int], None]] = {
    "host": lambda cluster, _: HostDrill(cluster).run(),
    "permissions": lambda cluster, _: PermissionDrill(cluster).run(),
    "routing": lambda cluster, _: RoutingDrill(cluster).run(),
    "pair": lambda cluster, _: PairDrill(cluster).run(),
    "upgrade": lambda cluster, _: UpgradeDrill(cluster).run(),
    "neighbors": lambda cluster, _: NeighborDrill(cluster).run(),
    "basics": lambda cluster, _: ServiceDrill(cluster).run(),
    "units": lambda cluster, _: UnitDrill(cluster).run(),
    "placement": lambda cluster, _: PlacementDrill(cluster).run(),
    "protocols": lambda cluster, _: ProtocolDrill(cluster).run(),
    "bird": lambda cluster, _: BirdDrill(cluster).run(),
    "cloud": lambda cluster, _: CloudDrill(cluster).run(),
    "pin": lambda cluster, _: PinDrill(cluster).run(),
    "fleet": lambda cluster, _: FleetDrill(cluster).run(),
    "copies": lambda cluster, _: CopyDrill(cluster).run(),
    "guides": lambda cluster, _: GuideDrill(cluster).run(),
    "vault": lambda cluster, _: VaultDrill(cluster).run(),
    "kubernetes": lambda cluster, _: KubernetesDrill(cluster).run(),
    "faults": lambda cluster, seed: FaultDrill(cluster, seed).run(),
    "maintenance": lambda cluster, _: MaintenanceDrill(cluster).run(),
    "backends": lambda cluster, _: BackendDrill(cluster).run(),
    "throughput": lambda cluster, _: ThroughputDrill(cluster).run(),
    "interference": lambda cluster, seed: InterferenceDrill(cluster, seed).run(),
}
_LONG_DRILLS = (
    "vault", "kubernetes", "faults", "maintenance", "backends", "throughput", "interference",
)  # fmt: skip


class Drills:
    def __init__(self, options: argparse.Namespace, work: pathlib.Path) -> None:
        self._package: pathlib.Path = options.package
        self._offsite = work / "offsite"
        self._offsite.mkdir()
        self.machines = {
            name: Machine(name, f"10.0.{number}", options.image, work, self._offsite)
            for name, number in _ADDRESSES.items()
        }
        self.n1, self.n2, self.n3, self.n4, self.laptop, *self.second_site = self.machines.values()
        self.nodes = (self.n1, self.n2, self.n3)
        self.book = Runbook(options.docs, self.machines)
        self._writes = 0

    def renew(self, machine: Machine, package: pathlib.Path | None = None) -> None:
        """A new machine in its place, with the package in root's home."""
        machine.destroy()
        machine.boot()
        shutil.copy(package or self._package, machine.root / "root")

    def replace(self, machine: Machine) -> None:
        self.renew(machine)
        machine.must(_INSTALL)

    def wait_for_status(self, text: str) -> None:
        def is_shown() -> bool:
            result = self.n2.run("kvctl status")
            return result.status == 0 and text in result.text

        wait_until(f"'{text}' in kvctl status", is_shown)

    def settled(self) -> None:
        """Three voters are in step, and the laptop's writes through the VIP are all there."""
        self.wait_for_status("can lose 1 more")
        self._writes += 1
        self.laptop.must(f"kvctl --timeout 20s put shop/{self._writes} x")
        keys = self.laptop.must("kvctl ls shop/").split()
        expect(" ".join(keys), *(f"shop/{number + 1}" for number in range(self._writes)))

    def every_node_holds_the_vip(self) -> None:
        for number in (3, 2, 1):
            self.n1.run(f"kvctl leader move --to {number}")
            self.wait_for_status(f"held by n{number}")
            self.settled()

    def log_in(self) -> None:
        fingerprint = self.n1.must("kvctl ca show").split()[0]
        self.laptop.must(f"kvctl login https://{_VIP} ann --fingerprint {fingerprint}", PASSWORD)

    def mistakes(self) -> None:
        print("==> Mistakes in setup leave nothing behind", flush=True)
        self.replace(self.n1)
        setup = "kvctl setup --host"
        rejected(self.n1, f"{setup} 10.0.0.11", "not an address of this machine")
        rejected(self.n1, f"{setup} n1", "127.0.1.1")
        rejected(self.n1, f"{setup} 10.0.0.1 --vip 10.0.1.100", "subnets")
        rejected(self.n1, f"{setup} 10.0.0.1 --data /home/quoin", "cannot access /home")
        rejected(self.n1, f"setpriv --reuid nobody {setup} 10.0.0.1", "as root")
        self.n1.must(f"echo 'profile: lna' >{_CONFIGURATION}")
        rejected(self.n1, f"{setup} 10.0.0.1", "lna", "undone")
        expect(self.n1.must(f"cat {_CONFIGURATION}; ls /var/lib/quoin; echo ."), "lna\n.")
        expect(self.n1.run("systemctl is-enabled quoin-kvnode").text, "disabled")
        self.n1.must(f"rm {_CONFIGURATION}")

    def install(self) -> None:
        for machine in (self.n2, self.n3):
            self.renew(machine)
        self.replace(self.laptop)
        expect(self.book.run("Create the cluster"), "backups  on n1, n2, n3")
        self.book.run("Add a user")
        rejected(self.laptop, f"kvctl login https://{_VIP} ann --fingerprint 00", "fingerprint")
        self.book.run("Connect from another machine")
        self.every_node_holds_the_vip()
        expect(self.n1.must("kvctl setup"), "already node 1")
        rejected(self.n1, "setpriv --reuid nobody kvctl status", "root")
        rejected(self.n1, "setpriv --reuid nobody kvctl member token", "as root")

    def machines_come_and_go(self) -> None:
        self.replace(self.n1)
        expect(self.book.run("Replace a machine"), "node 1 is now a voter")
        self.every_node_holds_the_vip()
        self.replace(self.n4)
        self.book.run("Add or remove a machine")
        print("==> A replacement at another address, and one without --node", flush=True)
        rejected(self.n4, self.n1.must("kvctl member token --node 3"), "is running")
        self.n3.destroy()
        self.wait_for_status("unreachable")
        self.n4.must(self.n1.must("kvctl member token --node 3"))
        self.settled()
        self.n4.destroy()
        self.n1.must("kvctl --timeout 20s member remove 3")
        self.replace(self.n3)
        self.n3.must(self.n1.must("kvctl member token --node 3"))
        self.replace(self.n3)
        join = self.n1.must("kvctl member token --timeout 20s")
        expect(self.n3.must(join), "node 3 is now a voter")
        self.settled()

    def credentials(self) -> None:
        self.book.run("Reset root's password")
        self.laptop.must(f"kvctl --user root:{PASSWORD} user ls")
        self._planned_rotation()
        self.book.run("Replace a compromised CA")
        rejected(self.laptop, "kvctl get shop/1 --timeout 1s", "CA")
        ca = "--cacert /mnt/offsite/authority.pem"
        self.n1.must("cp /var/lib/quoin/n1/tls/authority.pem /mnt/offsite")
        rejected(self.laptop, f"kvctl {ca} get shop/1", "token")
        rejected(self.laptop, f"kvctl {ca} --user root:{PASSWORD} user ls", "password")
        self.log_in()
        self.settled()

    def _planned_rotation(self) -> None:
        """Every request of the load makes a new connection, to each node in turn."""
        self.n1.must("cp /var/lib/quoin/n1/tls/authority.pem /mnt/offsite")
        self.laptop.must("cp /mnt/offsite/authority.pem ca.pem")
        load = self.laptop.start(
            "for i in $(seq 20000); do [ -e stop ] && break; curl -sS -o /dev/null -m 5 -X PUT -d x"
            f" -w '%{{http_code}}\\n' --cacert ca.pem -u ann:{PASSWORD}"
            " https://10.0.0.$((i % 3 + 1)):7379/v1/kv/shop/load; done"
        )
        time.sleep(1)
        for number, _ in enumerate(self.book.steps("Rotate the CA")):
            if number == 0:
                rejected(self.n2, "kvctl ca rotate", "started on another member")
            self.laptop.must("cp /mnt/offsite/authority.pem ca.new && mv ca.new ca.pem")
            time.sleep(1)
        self.laptop.must("touch stop")
        statuses = load.communicate()[0].split("\n")[:-1]
        print(f"{len(statuses)} requests during the rotation", flush=True)
        if len(statuses) < 20 or set(statuses) - {"200", "201"}:
            raise Failed(f"requests failed during the rotation: {set(statuses)}")
        if self.n3.must("kvctl ca show").count("expires") != 1:
            raise Failed("the old CA is still trusted")
        # New connections between the members need the new CA on both sides.
        self.n3.must("systemctl restart quoin-kvnode")
        self.settled()

    def packages(self) -> None:
        before = self.n1.must(f"cat {_CONFIGURATION}")
        self.book.run("Upgrade or reinstall the package")
        self.book.run("Change a setting")
        self.book.run("Take a machine out of service")
        self.n1.must("cp /var/lib/quoin/n1/tls/node.* /etc/quoin")
        files = "--tls-certificate /etc/quoin/node.pem --tls-key /etc/quoin/node.key"
        rejected(self.n1, f"kvnode --config {_CONFIGURATION} {files} --check-config", "denied")
        print("==> Removal, purge and power loss", flush=True)
        self.n1.must(f"apt remove --yes quoin && {_INSTALL}")
        self.settled()
        expect(self.n1.must(f"cat {_CONFIGURATION}"), before)
        self.n1.must(f"apt purge --yes quoin && {_INSTALL}")
        self.n1.must("kvctl setup --host 10.0.0.1 --join 10.0.0.2")
        self.every_node_holds_the_vip()
        for machine in self.nodes:
            machine.cut_power()
        self.n1.boot()
        rejected(self.n1, "kvctl status", "no quorum")
        self.n2.boot()
        self.n3.boot()
        self.settled()
        self.book.run("Read the status")

    def sites(self) -> None:
        for machine in self.second_site:
            self.replace(machine)
        SiteDrill(self.book, self.nodes, self.second_site, self.laptop).run()
        self.n1.must("kvctl member trim 3")
        for machine in self.second_site:
            machine.destroy()
        self.settled()

    def disaster(self) -> None:
        # A node backs up its log when it stops.
        self.n1.must("systemctl restart quoin-kvnode")
        self.book.run("What to keep off-site")
        self.n3.cut_power()
        old = self._offsite / "old-n3"
        shutil.copytree(self.n3.root / "var/lib/quoin/n3", old)
        for machine in self.nodes:
            machine.destroy()
        for machine in self.nodes:
            self.replace(machine)
        self.book.run("Restore after losing every machine")
        # The laptop has the same CA, and even the same token.
        self.every_node_holds_the_vip()
        print("==> A disk of the earlier epoch is rejected", flush=True)
        self.replace(self.n4)
        self.n4.must("cp -r /mnt/offsite/old-n3 /var/lib/quoin/n3 && chown -R quoin /var/lib/quoin")
        self.n3.destroy()
        self.wait_for_status("unreachable")
        rejected(self.n4, self.n1.must("kvctl member token --node 3"), "epoch")

    def services(self, options: argparse.Namespace) -> None:
        machines = (*self.nodes, self.n4, self.laptop)
        for name in options.only or [n for n in _SERVICE_DRILLS if n not in _LONG_DRILLS]:
            print(f"==> Drill: {name}", flush=True)
            for machine in machines:
                machine.destroy()
            for machine in self.nodes:
                self.replace(machine)
            self.n4.boot()
            self.laptop.boot()
            _SERVICE_DRILLS[name](ServiceCluster(self.book, machines, options.debs), options.seed)

    def upgrade(self, previous: pathlib.Path) -> None:
        print(f"==> Upgrade from {previous.name}", flush=True)
        self.n4.destroy()
        for machine in self.nodes:
            self.renew(machine, previous)
            machine.must(_INSTALL)
        printed = self.n1.must(f"kvctl setup --host 10.0.0.1 --vip {_VIP}").splitlines()
        joins = [line for line in printed if "--join" in line]
        for machine, line in zip(self.nodes[1:], joins, strict=True):
            machine.must(line.replace("ADDRESS", machine.address))
        self.book.run("Add a user")
        self.n1.must("kvctl put shop/before x")
        for machine in self.nodes:
            before = machine.must(f"rm quoin_*.deb; cat {_CONFIGURATION}")
            shutil.copy(self._package, machine.root / "root")
            machine.must("dpkg --install quoin_*.deb </dev/null")
            expect(machine.must(f"cat {_CONFIGURATION}"), before)
            self.wait_for_status("can lose 1 more")
        self.n1.must("kvctl cluster upgrade && kvctl get shop/before")
        self._writes = 0
        self.log_in()
        self.every_node_holds_the_vip()
        self.n1.must("kvctl ca rotate && kvctl ca rotate --finish")


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/trials/runbook")
    for name in ("--image", "--docs", "--package", "--debs", "--work", "--previous"):
        parser.add_argument(name, type=pathlib.Path, required=name != "--previous")
    parser.add_argument("--services", action="store_true")
    parser.add_argument("--only", nargs="+", choices=_SERVICE_DRILLS)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    prepare_network()
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(shutil.rmtree, options.work)
        drills = Drills(options, options.work)
        try:
            if options.services or options.only:
                return drills.services(options)
            drills.mistakes()
            drills.install()
            drills.machines_come_and_go()
            drills.credentials()
            drills.packages()
            drills.sites()
            drills.disaster()
            if options.previous:
                drills.upgrade(options.previous)
            drills.services(options)
            if drills.book.unused:
                raise Failed(f"sections that were not run: {drills.book.unused}")
        except Failed as error:
            for machine in drills.machines.values():
                if machine.is_on:
                    journal = "journalctl -q -n 6 -u 'quoin-*' 2>/dev/null"
                    print(machine.run(journal).text, file=sys.stderr)
            sys.exit(f"error: {error}")
        finally:
            for machine in drills.machines.values():
                machine.destroy()
    print("==> The runbook passes")


if __name__ == "__main__":
    main()
