"""The same command on all machines at once, under clients that never retry."""

import contextlib
import json
import pathlib
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator

from nspawn import Failed, Machine, wait_until
from playbook import Playbook
from runbook import expect, rejected
from service_cluster import ServiceCluster, count_connections, script
from steady_clients import read_tallies

_VIP, _NEW_VIP, _BALANCER = "10.0.0.100", "10.0.0.200", "10.0.0.101"
_CONNECTIONS = 50
_ROUNDS = 10
_CONFIGURATION = "/etc/quoin/node.yaml"
_INSTALL = "dpkg --install /var/lib/quoin-ansible/quoin.deb"
_SITE = {
    "addresses": [
        {
            "address": _BALANCER,
            "name": "shop",
            "balancers": [{"port": 80, "protocol": "TCP", "backends": ["10.0.0.4:8081"]}],
        }
    ],
    "roles": [{"name": "web", "permissions": [{"prefix": "shop/", "access": "readwrite"}]}],
}


def _process(node: Machine) -> str:
    return node.must("systemctl show -p MainPID --value quoin-kvnode").strip()


class FleetDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster, self._nodes = cluster, cluster.nodes
        self._directory = tempfile.TemporaryDirectory()
        self._files = pathlib.Path(self._directory.name)
        text = cluster.book.listings("The Ansible role")[0]
        self._playbook = Playbook(text, self._files, self._nodes)
        self._token = ""

    def run(self) -> None:
        cluster = self._cluster
        with self._directory, cluster.traffic(cluster.server, "serve", 8081):
            self._install()
            self._change()
            self._restart()
            self._change_vip()
            self._lose_a_node()
            self._force()
            self._refuse_to_found()

    def _install(self) -> None:
        print("==> The role installs a cluster", flush=True)
        n1 = self._nodes[0]
        n1.must("kvctl cluster secret quoin-secret")
        shutil.copytree(n1.root / "root/quoin-secret", self._files / "quoin-secret")
        shutil.copy(next((n1.root / "root").glob("quoin_*.deb")), self._files / "quoin.deb")
        (self._files / "site.yaml").write_text(json.dumps(_SITE))
        for node in self._nodes:
            node.must("dpkg --purge quoin")
            self._cluster.install(node, "python", resolves=True)
        self._play("--check", changes=True)
        rejected(n1, "ls /usr/bin/kvctl", "No such file")
        self._play(changes=True)
        self._play(changes=False)
        self._play("--check", changes=False)
        expect(n1.must("kvctl status"), "backups  on n1, n2, n3")
        n1.must("echo fleet-drill >pw && kvctl user add ann --role web --password-file pw")
        ca = "--cacert quoin-secret/tls.crt"
        body = json.dumps({"user": "ann", "password": "fleet-drill"})
        login = n1.must(f"curl -fsS {ca} --json @- https://{_VIP}:7379/v1/login", body)
        self._token = json.loads(login)["token"]

    def _change(self) -> None:
        with self._step("The role changes a setting"):
            self._playbook.variables["quoin_settings"] = {"reads.lease": False, "log.level": "info"}
            with self._restarts(False):
                self._play("--check", changes=True)
                rejected(self._nodes[0], "kvctl setup --set profile=lna", "nothing was changed")
            with self._restarts(True):
                self._play(changes=True)
            expect(self._nodes[0].must("kvctl setup --dry-run"), "nothing would change")
        with self._step("The role upgrades the package"), self._restarts(True):
            repack = (
                "dpkg-deb -R quoin.deb deb && sed -i '/^Version/s/$/+1/' deb/DEBIAN/control && "
                "dpkg-deb -Znone -b deb quoin.deb >/dev/null"
            )
            subprocess.run(repack, shell=True, cwd=self._files, check=True)
            self._play(changes=True)
        n1 = self._nodes[0]
        n1.destroy()
        n1.boot()
        self._cluster.install(n1, "python", resolves=True)
        with self._step("The role repairs a wiped first machine"):
            if self._playbook.run()[1:] != [0, 0]:
                raise Failed("the other machines have changed")
            expect(n1.must("kvctl status && kvctl get shop/item"), "can lose 1 more")

    def _restart(self) -> None:
        for command in (_INSTALL, "systemctl restart quoin-kvnode"):
            with self._step(f"{command}, on all machines, {_ROUNDS} times"):
                for _ in range(_ROUNDS):
                    with self._restarts(True):
                        self._on_all(command)
        with self._step("All machines shut down in turn"):
            command = "kvctl node turn -- systemctl poweroff"
            remaining = {node: node.start(command) for node in self._nodes}
            while remaining:
                wait_until("a shutdown", lambda: any(node.has_halted for node in remaining), 100)
                node = next(node for node in remaining if node.has_halted)
                remaining.pop(node).communicate()
                node.cut_power()
                node.boot()
            self._nodes[0].must("kvctl cluster wait --timeout 30s")

    def _change_vip(self) -> None:
        with self._step("A second VIP"):
            self._on_all(f"kvctl setup --vip {_VIP},{_NEW_VIP}")
        with self._step("Only the new VIP", vip=_NEW_VIP):
            self._on_all(f"kvctl setup --vip {_NEW_VIP}")
        self._playbook.variables["quoin_options"] = ["--vip", _NEW_VIP, "--balancer"]
        self._play(changes=False)
        if any(f" {_VIP}/" in node.must("ip address") for node in self._nodes):
            raise Failed("a machine still has the old VIP")

    def _lose_a_node(self) -> None:
        n1, n2, n3 = self._nodes
        n3.cut_power()
        before = [_process(n1), _process(n2), n1.must(f"cat {_CONFIGURATION}")]
        wait_until("the loss", lambda: "unreachable" in n1.run("kvctl status").text)
        wait_until("a holder", lambda: bool(self._cluster.hosts_with(_BALANCER)))
        with self._step("With a dead node, nothing stops another", vip=_NEW_VIP):
            installation = n2.start(_INSTALL)
            rejected(n1, "kvctl setup --set log.level=debug", "no quorum without node 1")
            expect(installation.communicate()[0], "the restart is pending")
            expect(n1.run("kvctl status").text, "n2 needs a restart")
            after = [_process(n1), _process(n2), n1.must(f"cat {_CONFIGURATION}")]
            if installation.returncode != 0 or after != before:
                raise Failed("the installation has failed, or a node has changed")
        print("==> A stop ends the wait of a restart", flush=True)
        n1.must("systemctl restart --no-block quoin-kvnode && sleep 3")
        if _process(n1) != before[0]:
            raise Failed("systemctl restart has not waited")
        began = time.monotonic()
        n1.must("systemctl stop quoin-kvnode && systemctl start quoin-kvnode")
        if time.monotonic() - began > 30:
            raise Failed("systemctl stop has waited")
        n3.boot()
        n1.must("kvctl cluster wait --timeout 30s")
        with self._step("The role does the pending restart", vip=_NEW_VIP):
            if self._playbook.run() != [0, 1, 0] or "restart" in n1.must("kvctl status"):
                raise Failed("the restart is still pending, or more has changed")

    def _force(self) -> None:
        print("==> --force reaches a nested restart, and releases no other command", flush=True)
        n1, _, n3 = self._nodes
        n3.must("systemctl stop quoin-kvnode")
        waiting = n1.start("kvctl node turn -- true")
        began = time.monotonic()
        forced = n1.must("kvctl node turn --force -- systemctl restart quoin-kvnode")
        expect(forced, "warning: during the restart, the cluster has no quorum")
        if time.monotonic() - began > 60:
            raise Failed("the forced restart has waited")
        if waiting.wait() != 3:
            raise Failed(f"the other command has run: {waiting.communicate()[0]}")
        n3.must("systemctl start quoin-kvnode && kvctl cluster wait --timeout 30s")

    def _refuse_to_found(self) -> None:
        print("==> Empty founders found nothing twice, or while a member runs", flush=True)
        n1, n2, n3 = self._nodes
        other = self._cluster.server
        line = "kvctl setup --founders 10.0.0.1,10.0.0.2,10.0.0.3 --secret quoin-secret"
        for machine in (*self._nodes, other):
            secret = machine.root / "root/quoin-secret"
            shutil.copytree(self._files / "quoin-secret", secret, dirs_exist_ok=True)
        shutil.copy(self._files / "quoin.deb", other.root / "root")
        other.must(f"dpkg --install quoin.deb && {line} --host 10.0.0.4 --node 4")
        n1.must("kvctl snapshot save /mnt/offsite/fleet.snap")
        self._on_all("systemctl stop quoin-kvnode && rm -r /var/lib/quoin/*")
        rejected(n3, line, "volume is not mounted")
        plain, line = line, f"{line} --reset"
        expect(n3.must(line), "run the same command on 10.0.0.1 and 10.0.0.2")
        rejected(n2, line.replace("2,10.0.0.3", "3,10.0.0.2"), "in the same order")
        expect(n2.must(f"{line} -o json && {plain} --dry-run"), '"waiting_for":["10.0.0.1"]')
        rejected(n1, line, "node 4 of an earlier one still runs")
        print("==> Nor while another cluster has the VIP", flush=True)
        n2.must("systemctl stop quoin-kvnode")
        other.must("systemctl stop quoin-kvnode && rm /etc/quoin/node.yaml")
        other.must("rm -r /var/lib/quoin/* /var/backups/quoin/*")
        other.must(f"kvctl setup --host 10.0.0.4 --vip {_NEW_VIP} --reset")
        n2.must("systemctl start quoin-kvnode")
        rejected(n1, line, f"responds at the VIP {_NEW_VIP}")
        print("==> A restore replaces a waiting founder", flush=True)
        n3.must("systemctl stop quoin-kvnode")
        other.must("systemctl stop quoin-kvnode")
        n1.must("umask 077 && cat quoin-secret/tls.crt quoin-secret/tls.key >ca.pem")
        n1.must("kvctl setup --host 10.0.0.1 --restore /mnt/offsite/fleet.snap --ca ca.pem")
        for node in self._nodes:
            node.must(plain)
        n3.must("kvctl cluster wait --timeout 30s && kvctl get shop/item")
        wait_until("the restored address", lambda: "serving" in n3.must("kvctl address ls -o json"))

    def _play(self, *options: str, changes: bool) -> None:
        if [count > 0 for count in self._playbook.run(*options)] != [changes] * 3:
            raise Failed(f"expected {'changes' if changes else 'no change'} on every machine")

    def _on_all(self, command: str) -> None:
        for process in [node.start(command) for node in self._nodes]:
            output = process.communicate(timeout=300)[0]
            if process.returncode != 0 or "warning" in output:
                raise Failed(f"{command} exited with {process.returncode}:\n{output}")

    @contextlib.contextmanager
    def _restarts(self, is_expected: bool) -> Iterator[None]:
        before = [_process(node) for node in self._nodes]
        yield
        for node, old in zip(self._nodes, before, strict=True):
            if (_process(node) != old) != is_expected:
                raise Failed(f"{node.name} has {'not ' if is_expected else ''}restarted")

    @contextlib.contextmanager
    def _step(self, title: str, vip: str = _VIP) -> Iterator[None]:
        """Fails if a request fails or a balanced connection breaks meanwhile."""
        print(f"==> {title}", flush=True)
        cluster, began = self._cluster, time.monotonic()
        targets = (*[f"store={vip}"] * 4, f"echo={_BALANCER}")
        load = (*script("steady_clients.py"), self._files / "quoin-secret/tls.crt", self._token)
        flows = ("connect", _BALANCER, 80, _CONNECTIONS, cluster.client.address)
        with (
            cluster.client.in_network(*load, *targets) as clients,
            cluster.traffic(cluster.client, *flows) as connections,
        ):
            count_connections(connections)
            yield
            tallies = read_tallies(clients)
            survivors = sum(count_connections(connections).values())
        errors = [error for tally in tallies for error in tally.errors]
        print(
            f"    {sum(tally.successes for tally in tallies)} requests succeeded and {len(errors)} "
            f"failed in {time.monotonic() - began:.0f} s; longest pause "
            f"{max(tally.pause for tally in tallies) * 1000:.0f} ms",
            flush=True,
        )
        if errors or survivors != _CONNECTIONS or not all(tally.successes for tally in tallies):
            raise Failed(f"{title}: {survivors} connections survived; errors: {errors[:5]}")
