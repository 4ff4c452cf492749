"""An upgrade from 0.4.0, and a rollback, under a VIP, a managed unit, a balancer and a pin."""

import contextlib
import json
import re
import subprocess
from collections.abc import Iterator

from nspawn import Failed, Machine, wait_until
from overlap_observer import Observations
from runbook import expect
from service_cluster import HOST_NAME_FRONTEND, RELEASE, WEB, ServiceCluster, script
from steady_clients import read_tallies
from testbed.skips import report_skip

_VIP, _BALANCER, _PINNED = "10.0.0.100", "10.0.0.101", "10.0.0.102"
_RELEASE_0_3 = "7fc41384"
_PROGRAMS = ("kvnode", "vipguard")


def _property(machine: Machine, program: str, name: str) -> int:
    return int(machine.must(f"systemctl show -p {name} --value quoin-{program}"))


def _is_of(release: str, machine: Machine, program: str) -> bool:
    """Whether the running process, rather than the installed file, is that of the release."""
    return release in machine.must(f"/proc/{_property(machine, program, 'MainPID')}/exe --version")


def _tables(machine: Machine) -> set[str]:
    """The guards' tables. The routing filter's stays until a reboot, as forwarding does."""
    with machine.in_network("nft", "list", "tables") as nft:
        return set(re.findall(r"quoin\w+", nft.communicate()[0])) - {"quoin_no_routing"}


class UpgradeDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster
        self._pins = [_PINNED]
        self._observers: dict[str, subprocess.Popen[str]] = {}
        self._writes = 0

    def run(self) -> None:
        cluster = self._cluster
        if not all(map(cluster.can_install, (_RELEASE_0_3, RELEASE))):
            report_skip(f"the upgrade: needs {_RELEASE_0_3}, {RELEASE} in git and QUOIN_RELEASED")
            return
        with contextlib.ExitStack() as stack:
            stack.enter_context(cluster.traffic(cluster.server, "serve", 8081))
            self._create()
            lists = [host.unit_processes("haproxy") for host in cluster.hosts]
            for address in (_VIP, WEB, _BALANCER, *self._pins):
                observer = (*script("overlap_observer.py"), address, cluster.client.address, *lists)
                self._observers[address] = stack.enter_context(cluster.client.in_network(*observer))
            self._reach_level_6()
            self._upgrade_and_roll_back()
        self._purge()

    def _create(self) -> None:
        cluster = self._cluster
        for node in cluster.nodes:
            node.must("dpkg --purge quoin")
            cluster.install(node, _RELEASE_0_3)
        cluster.create(HOST_NAME_FRONTEND)
        for host in cluster.hosts:
            host.must(f"kvctl setup --balancer --vip {_VIP}")
            cluster.wait_for_all_nodes()
        run = cluster.witness.must
        run(f"kvctl balancer add shop {_BALANCER}:80 --backends {cluster.server.address}:8081")
        for address in self._pins:
            run(f"kvctl address add {address} --nodes 1,2")
            cluster.wait_for_standby(address)
            run(f"kvctl address pin {address}")
        files = "root-password n1/tls/authority.pem"
        cluster.nodes[0].must(f"cd /var/lib/quoin && cp {files} /mnt/offsite")
        self._wait_for_service()

    def _reach_level_6(self) -> None:
        cluster = self._cluster
        n1 = cluster.nodes[0]
        self._expect_refusal(n1, "is older than 0.4.0")
        for node in cluster.nodes:
            cluster.install(node, RELEASE)
            cluster.wait_for_all_nodes()
        self._expect_refusal(n1, "is in a cluster at feature level 5")
        cluster.wait_for("kvctl status", "all nodes support feature level 6")
        expect(n1.must("kvctl cluster upgrade"), "level 6")
        n1.must("kvctl role add web && kvctl role permit web readwrite shop/ --prefix")
        n1.must("echo upgrade >password && kvctl user add ann --role web --password-file password")

    def _expect_refusal(self, node: Machine, reason: str) -> None:
        print(f"==> The package refuses a node that {reason}", flush=True)
        state = "dpkg --status quoin; sha256sum /usr/bin/kv*; pidof kvnode vipguard"
        before = node.must(state)
        result = node.run("dpkg --install quoin_*.deb 2>&1")
        expect(result.text, reason, "Nothing was changed")
        if result.status == 0 or node.must(state) != before:
            raise Failed(f"the refused package changed {node.name}:\n{node.must(state)}")

    @contextlib.contextmanager
    def _without_failed_request(self) -> Iterator[None]:
        """A restricted user writes through the VIP, and others use the balancer and the pin."""
        n1 = self._cluster.nodes[0]
        authority = "var/lib/quoin/n1/tls/authority.pem"
        login = f"curl -fsS --cacert /{authority} --json @- https://{_VIP}:7379/v1/login"
        token = json.loads(n1.must(login, json.dumps({"user": "ann", "password": "upgrade"})))
        load = (*script("steady_clients.py"), n1.root / authority, token["token"])
        targets = (f"store={_VIP}", f"echo={_BALANCER}", f"ping={_PINNED}")
        with self._cluster.client.in_network(*load, *targets) as clients:
            yield
            tallies = read_tallies(clients)
        print(f"    {dict(zip(targets, tallies, strict=True))}", flush=True)
        if any(tally.errors or not tally.successes for tally in tallies):
            raise Failed("requests failed")

    def _upgrade_and_roll_back(self) -> None:
        n1, n2, witness = self._cluster.nodes
        for host, new, old in ((n1, "vipguard", "kvnode"), (n2, "kvnode", "vipguard")):
            with self._step(f"A new {new} with the released {old}", host, old):
                host.must(f"dpkg-deb --fsys-tarfile quoin_*.deb | tar -xC / ./usr/bin/{new}")
                host.must(f"systemctl restart quoin-{new}")
            self._roll_back(host)
        with self._without_failed_request():
            for install in (self._upgrade, self._roll_back, self._upgrade):
                for node in (n1, witness, n2):
                    install(node)
        with self._step("Setup writes the new options", n1):
            n1.must("kvctl setup --unit haproxy")
            command = n1.must(f"xargs -0 </proc/{_property(n1, 'vipguard', 'MainPID')}/cmdline")
            expect(command, "--vip-networks", "--forwarding ipv4")
        self._roll_back(n1)
        self._upgrade(n1)
        with self._step("Raise the feature level", n1):
            self._cluster.wait_for("kvctl status", "all nodes support feature level 7")
            expect(n1.must("kvctl cluster upgrade"), "level 7")
        for address in self._pins:
            witness.must(f"kvctl address unpin {address}")
        self._pins = []
        with self._step("A power cut at the new level", n2):
            n2.cut_power()
            self._wait_for_service()
            n2.boot()
        wait_until("a clean status", lambda: witness.run("kvctl status --check").status == 0)
        expect(witness.must("kvctl ls step/"), *(f"step/{n}\n" for n in range(self._writes)))

    def _upgrade(self, node: Machine) -> None:
        with self._step("Upgrade", node):
            node.must("dpkg --install quoin_*.deb")
            order = (
                ("kvnode", "InactiveEnter"), ("vipguard", "ActiveExit"),
                ("vipguard", "ActiveEnter"), ("kvnode", "InactiveExit"),
            )  # fmt: skip
            times = [_property(node, unit, f"{event}TimestampMonotonic") for unit, event in order]
            if times != sorted(times):
                raise Failed(f"kvnode ran while vipguard restarted: {order} at {times}")

    def _roll_back(self, node: Machine) -> None:
        with self._step("Roll back", node, *_PROGRAMS):
            node.must(f"dpkg --install {RELEASE}/*.deb")

    @contextlib.contextmanager
    def _step(self, title: str, node: Machine, *released: str) -> Iterator[None]:
        """The node holds everything when the step begins, and must be able to afterward."""
        print(f"==> {title}: {node.name}", flush=True)
        self._move_everything(node)
        yield
        self._wait_for_service()
        if tuple(name for name in _PROGRAMS if _is_of(RELEASE, node, name)) != released:
            raise Failed(f"exactly {released} should be of {RELEASE}")
        for address in self._pins:
            expect(self._cluster.witness.must("kvctl address ls"), ", pinned")
            self._cluster.holder(address)
        self._move_everything(node)
        for host in self._cluster.hosts:
            self._check_tables(host)
        self._check_observers()

    def _move_everything(self, node: Machine) -> None:
        cluster = self._cluster
        cluster.wait_for_all_nodes()
        if node is cluster.witness:
            return
        moves = {address: f"address move {address}" for address in (WEB, _BALANCER)}
        moves[_VIP] = "leader move"

        # A node that has just started is rejected until it has reported its health.
        def has_everything() -> bool:
            missing = [address for address in moves if cluster.hosts_with(address) != [node]]
            for address in missing:
                cluster.witness.run(f"kvctl {moves[address]} --to {cluster.node_id(node)}")
            return not missing

        wait_until(f"every address on {node.name}", has_everything, 60)
        self._wait_for_service()

    def _wait_for_service(self) -> None:
        cluster, run = self._cluster, self._cluster.client.run
        put = (
            "cd /mnt/offsite && curl -fs -m 15 -X PUT -d x --cacert authority.pem "
            f"-u root:$(cat root-password) https://{_VIP}:7379/v1/kv/step/{self._writes}"
        )
        wait_until("a write through the VIP", lambda: run(put).status == 0)
        self._writes += 1
        wait_until("a response from HAProxy on the holder", cluster.serves_web)
        echo = f"timeout 2 bash -c 'exec 3<>/dev/tcp/{_BALANCER}/80 && echo >&3 && head -1 <&3'"
        wait_until("a response through the balancer", lambda: run(echo).text == "8081\n")

    def _check_tables(self, host: Machine) -> None:
        """A guard names its tables after its own run."""
        tables = _tables(host)
        current = {name for name in tables if name.startswith(("quoin_guard_", "quoin_resets_"))}
        if tables != current or len({name.split("_")[2] for name in current}) > 1:
            raise Failed(f"{host.name} has stale nftables tables: {tables}")

    def _check_observers(self) -> None:
        for address, observer in self._observers.items():
            assert observer.stdin and observer.stdout
            print(file=observer.stdin, flush=True)
            seen = Observations(**json.loads(observer.stdout.readline()))
            print(f"    {address} responded to {seen.held} of {seen.rounds} probes", flush=True)
            if seen.double_arp or seen.double_ping or seen.double_unit:
                raise Failed(f"two holders of {address}, or two units: {seen}")
            if not (seen.held and seen.running):
                raise Failed(f"the observer of {address} saw nothing: {seen}")

    def _purge(self) -> None:
        print("==> A purge leaves no tables or drop-ins, and frees the unit", flush=True)
        for host in self._cluster.hosts:
            host.must("dpkg --purge quoin")
            files = host.must("find /etc /run/systemd/system -name '*quoin*'")
            files += host.must("find /run/quoin-units -type s")
            if files or _tables(host):
                raise Failed(f"the purge left {files} {_tables(host)} on {host.name}")
            host.must("systemctl start haproxy && systemctl is-active haproxy")
