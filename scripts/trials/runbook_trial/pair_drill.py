"""KEEPALIVED.md's pair of balancers between two networks, and the replacement of its machines."""

import contextlib
import json
import shutil

from nspawn import Failed, Machine, NetworkHost, wait_until
from routing_drill import is_routed
from runbook import expect, rejected
from service_cluster import WEB, ServiceCluster, count_connections

_SECTION = "A pair of balancers in one file"
_SOURCE = "10.0.1.80"
_FLAGS = "--balancer --networks 10.0.0.0/24,10.0.1.0/24"
_CONNECTIONS = 100


class PairDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster
        self._backends = [NetworkHost(f"backend{n}", f"10.0.1.{n}") for n in (11, 12)]

    def run(self) -> None:
        cluster, n1 = self._cluster, self._cluster.hosts[0]
        for host in cluster.hosts:
            host.add_inside_link()
        (n1.root / "root/site.yaml").write_text(cluster.book.listings(_SECTION)[0])
        with contextlib.ExitStack() as stack:
            for backend in self._backends:
                backend.connect()
                stack.callback(backend.delete)
                ports = (f"{port}={backend.address}:{port}" for port in (80, 443))
                stack.enter_context(cluster.traffic(backend, "serve", *ports))
            cluster.book.run(_SECTION)
            n1.must("kvctl apply --dry-run site.yaml")
            for _ in cluster.hosts:
                self._fail_over()
            self._repeat_setup(n1)
            self._replace_host()
            self._fail_over()
            self._rejoin_witness()

    def _backend_states(self) -> list[str]:
        listed = json.loads(self._cluster.witness.must("kvctl --timeout 20s balancer ls -o json"))
        return [backend["state"] for entry in listed["balancers"] for backend in entry["backends"]]

    def _fail_over(self) -> None:
        print("==> Both ports survive a power loss, and nothing else is forwarded", flush=True)
        cluster = self._cluster
        cluster.wait_for_all_nodes()
        cluster.wait_for_standby(WEB)
        wait_until("the backends", lambda: self._backend_states() == ["up"] * 4)
        holder = cluster.holder(WEB)
        with contextlib.ExitStack() as stack:
            counts = {}
            for port in (80, 443):
                words = ("idle", WEB, port, _CONNECTIONS, cluster.client.address)
                client = stack.enter_context(cluster.traffic(cluster.client, *words))
                seen = counts[client] = count_connections(client)
                wanted = {f"{backend.address}:{port}" for backend in self._backends}
                if set(seen) != wanted or sum(seen.values()) != _CONNECTIONS:
                    raise Failed(f"port {port} does not reach its backends")
            for host in cluster.hosts:
                if is_routed(cluster.client, host, self._backends[0]):
                    raise Failed(f"{host.name} routes to the inside network")
            holder.cut_power()
            if cluster.holder(WEB) is not cluster.holder(_SOURCE):
                raise Failed("the source address did not move along")
            if any(count_connections(client) != before for client, before in counts.items()):
                raise Failed("connections broke with their holder")
        holder.boot()

    def _repeat_setup(self, host: Machine) -> None:
        print("==> Setup reports what it changes", flush=True)
        self._cluster.wait_for_all_nodes()
        setup = f"kvctl setup {_FLAGS}"
        expect(host.must(setup), "nothing was changed")
        for damage, repair in (
            ("systemctl disable -q quoin-kvnode", "enabled quoin-kvnode.service"),
            ("systemctl stop quoin-no-routing", "started quoin-no-routing.service"),
            ("rm /etc/modules-load.d/quoin.conf", "wrote /etc/modules-load.d/quoin.conf"),
        ):
            report = json.loads(host.must(f"{damage} && {setup} -o json"))
            if not report["changed"] or report["changes"] != [repair]:
                raise Failed(f"after {damage}, setup reports {report}")

    def _replace_host(self) -> None:
        print("==> A replacement is told how to become a standby", flush=True)
        n1, n2 = self._cluster.hosts
        n2.destroy()
        n2.boot()
        n2.add_inside_link()
        shutil.copy(next(n1.root.glob("root/quoin_*.deb")), n2.root / "root")
        n2.must("dpkg --install quoin_*.deb")
        token = json.loads(n1.must("kvctl member token --node 2 -o json"))
        expect(" ".join(token["standby_flags"]), _FLAGS)
        expect(n2.must(token["command"]), f"run: kvctl setup {_FLAGS}\n")
        expect(n2.must(f"kvctl setup {_FLAGS}"), "restarted quoin-kvnode")

    def _rejoin_witness(self) -> None:
        cluster, n1, witness = self._cluster, self._cluster.hosts[0], self._cluster.witness
        # A machine that joins inherits the VIP, with which a witness would not start.
        for host in cluster.hosts:
            cluster.wait_for_all_nodes()
            host.must("kvctl setup --vip 10.0.0.100")
        for machine, loss in (
            (witness, "systemctl stop quoin-kvnode && rm -r /var/lib/quoin/n3"),
            (n1, "kvctl member remove 3"),
        ):
            print(f"==> The witness rejoins after: {loss}", flush=True)
            cluster.wait_for_all_nodes()
            machine.must(loss)
            token = json.loads(n1.must("kvctl member token --node 3 -o json"))
            witness.must(f"{token['command']} --reset")
            cluster.wait_for("kvctl status", "witness")
        rejected(witness, "kvctl setup --balancer", "is a witness", "nothing was changed")
