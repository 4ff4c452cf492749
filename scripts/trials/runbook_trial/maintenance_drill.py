"""A rolling upgrade, a reboot, a drain and a removal, under clients that never retry."""

import contextlib
import json
import subprocess
from collections.abc import Iterator

from exemptions import check_exemption
from nspawn import Failed, Machine
from service_cluster import HOST_NAME_FRONTEND, WEB, ServiceCluster, count_connections, script
from steady_clients import read_tallies

_VIP, _BALANCER = "10.0.0.100", "10.0.0.101"
_PLAIN = [f"10.0.0.{number}" for number in range(110, 210)]
_CONNECTIONS = 50
_CA = "var/lib/quoin/n1/tls/authority.pem"
# Each client, and its longest allowed pause in seconds. HAProxy must stop and start.
_CLIENTS = (
    *[(f"store={_VIP}", 0.25)] * 4,
    (f"ping={_PLAIN[0]}", 0.25),
    (f"ping={_PLAIN[-1]}", 0.25),
    (f"echo={_BALANCER}", 0.25),
    (f"http={WEB}", 1.0),
)


class MaintenanceDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster
        self._problems: list[str] = []
        self._steps = self._unit_errors = 0

    def run(self) -> None:
        cluster = self._cluster
        flows = ("connect", _BALANCER, 80, _CONNECTIONS, cluster.client.address)
        with cluster.traffic(cluster.server, "serve", 8081):
            self._create()
            load = (*script("steady_clients.py"), cluster.nodes[0].root / _CA, self._log_in())
            with (
                cluster.client.in_network(*load, *(name for name, _ in _CLIENTS)) as clients,
                cluster.traffic(cluster.client, *flows) as connections,
            ):
                count_connections(connections)
                self._maintain(clients)
                if sum(count_connections(connections).values()) != _CONNECTIONS:
                    self._problems.append("connections through the balancer broke")
        if self._problems:
            raise Failed("\n".join(self._problems))
        check_exemption("request-during-unit-restart", self._unit_errors, self._steps)

    def _create(self) -> None:
        cluster, run = self._cluster, self._cluster.witness.must
        cluster.create(HOST_NAME_FRONTEND)
        for host in cluster.hosts:
            host.must(f"kvctl setup --balancer --vip {_VIP}")
            cluster.wait_for_all_nodes()
        run("kvctl role add web && kvctl role permit web readwrite shop/ --prefix")
        run("echo maintenance >password && kvctl user add ann --role web --password-file password")
        plain = [{"address": address, "name": "plain"} for address in _PLAIN]
        run("cat >plain.yaml && kvctl apply plain.yaml", json.dumps({"addresses": plain}))
        run(f"kvctl balancer add shop {_BALANCER}:80 --backends {cluster.server.address}:8081")
        self._wait_for_standbys()

    def _log_in(self) -> str:
        """Returns a token. With HTTP Basic, each new leader would first hash the password."""
        login = f"curl -fsS --cacert /{_CA} --json @- https://{_VIP}:7379/v1/login"
        body = json.dumps({"user": "ann", "password": "maintenance"})
        return str(json.loads(self._cluster.nodes[0].must(login, body))["token"])

    def _wait_for_standbys(self) -> None:
        for address in (WEB, _BALANCER, _PLAIN[0], _PLAIN[-1]):
            self._cluster.wait_for_standby(address)

    def _maintain(self, clients: "subprocess.Popen[str]") -> None:
        n1, n2, witness = self._cluster.nodes
        read_tallies(clients)
        with self._step("Upgrade every node, with no wait in between", clients):
            for node in (witness, n1, n2):
                self._upgrade(node)
        with self._step("Reboot the leader, which holds everything", clients):
            n1.shut_down()
            n1.boot()
        with self._step("Upgrade a follower that holds every service address", clients):
            witness.must("kvctl leader move --to 1")
            self._upgrade(n2)
        with self._step("Drain the leader", clients):
            witness.must("kvctl node drain 1 --timeout 30s && kvctl node undrain 1")
        with self._step("Remove the leader", clients, keeps_standby=False):
            witness.must("kvctl member remove 2 --timeout 30s")
            self._cluster.wait_for("kvctl status --check && echo served", "served\n")

    def _upgrade(self, node: Machine) -> None:
        if "warning" in (output := node.must("dpkg --install quoin_*.deb")):
            self._problems.append(f"{node.name}: {output}")

    @contextlib.contextmanager
    def _step(
        self, title: str, clients: "subprocess.Popen[str]", keeps_standby: bool = True
    ) -> Iterator[None]:
        print(f"==> {title}", flush=True)
        yield
        self._steps += 1
        if keeps_standby:
            self._wait_for_standbys()
        for (name, limit), tally in zip(_CLIENTS, read_tallies(clients), strict=True):
            summary = (
                f"{name}: {tally.successes} requests succeeded, {len(tally.errors)} failed, "
                f"longest pause {tally.pause * 1000:.0f} ms"
            )
            print(f"    {summary}", flush=True)
            # Only the unit may refuse connections, while it stops and starts.
            excused = len(tally.errors) if name == f"http={WEB}" else 0
            self._unit_errors += excused
            if tally.pause > limit or len(tally.errors) > excused or not tally.successes:
                self._problems.append(f"{title}: {summary} {tally.errors[:3]}")
