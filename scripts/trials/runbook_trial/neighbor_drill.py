"""Real programs beside Quoin on its hosts: keepalived, firewalld, radvd and kube-proxy."""

import contextlib
import datetime
import json
import re
import secrets
import shutil
import socket
import struct
import subprocess
import time

from nspawn import Failed, Machine, wait_until
from runbook import expect
from service_cluster import WEB, ServiceCluster, count_connections, script
from testbed.skips import report_skip

_VIP, _BALANCER, _ROUTER = "10.0.0.100", "10.0.0.81", "fe80::1"
_CONNECTIONS, _SERVICES = 50, 2000
_KEEPALIVED = """vrrp_instance web {{
  interface eth0
  virtual_router_id 51
  priority {priority}
  virtual_ipaddress {{
    {address}
  }}
}}
"""
_RADVD = f"""interface eth0 {{
  AdvSendAdvert on; IgnoreIfMissing on; MinRtrAdvInterval 3; MaxRtrAdvInterval 4;
  AdvDefaultLifetime 1800; AdvRASrcAddress {{ {_ROUTER}; }};
}};
"""


def _print_generation() -> None:
    """NFT_MSG_GETGEN, in the network namespace of this process."""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12) as netlink:
        netlink.send(struct.pack("IHHII4x", 20, 10 << 8 | 16, 1, 1, 0))
        print(int.from_bytes(netlink.recv(99)[24:28], "big"))


def _generation(machine: Machine) -> int:
    with machine.in_network(*script("neighbor_drill.py")) as process:
        return int(process.communicate()[0])


class NeighborDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster
        self._n1, self._n2 = cluster.hosts
        self._stack = contextlib.ExitStack()

    def run(self) -> None:
        with self._stack:
            self._create()
            self._keepalived()
            server = self._cluster.server
            self._stack.enter_context(self._cluster.traffic(server, "serve", 8081))
            backend = f"{server.address}:8081"
            self._n1.must(f"kvctl balancer add shop {_BALANCER}:80 --backends {backend}")
            self._cluster.wait_for_standby(_BALANCER)
            connections = self._connect(_BALANCER, 80)
            self._firewalld(connections)
            self._radvd()
            last_move = time.monotonic()
            self._kube_proxy(connections)
            self._at_rest(last_move)

    def _create(self) -> None:
        cluster = self._cluster
        flags = "--balancer --networks 10.0.0.0/24,fe80::/64"
        for host in cluster.hosts:
            cluster.install(host, "neighbors", resolves=True)
            host.must("systemctl disable --now firewalld")
            self._stack.enter_context(cluster.traffic(host, "serve", 8080))
        printed = self._n1.must(f"kvctl setup --host {self._n1.address} --vip {_VIP} {flags}")
        second, third = re.findall(r"kvctl setup --join \S+", printed)[:2]
        self._n2.must(f"{second} {flags}")
        cluster.witness.must(f"{third} --witness")
        cluster.wait_for_all_nodes()

    def _connect(self, address: str, port: int) -> "subprocess.Popen[str]":
        client = self._cluster.client
        words = ("connect", address, port, _CONNECTIONS, client.address)
        connections = self._stack.enter_context(self._cluster.traffic(client, *words))
        self._require_all(connections, "at first")
        return connections

    def _require_all(self, connections: "subprocess.Popen[str]", when: str) -> None:
        if sum(count_connections(connections).values()) != _CONNECTIONS:
            raise Failed(f"connections are broken {when}")

    def _wait_for_holder(self, address: str, host: Machine) -> None:
        wait_until(f"{address} on {host.name}", lambda: self._cluster.hosts_with(address) == [host])

    def _keepalived(self) -> None:
        cluster, n1, n2 = self._cluster, self._n1, self._n2
        for host, priority in ((n1, 200), (n2, 100)):
            text = _KEEPALIVED.format(priority=priority, address=WEB)
            (host.root / "etc/keepalived/keepalived.conf").write_text(text)
            host.must("systemctl enable --now keepalived")
        self._wait_for_holder(WEB, n1)
        steps = cluster.book.steps("Migrate")
        next(steps)
        cluster.wait_for("kvctl address ls", "outside Quoin")
        print("==> keepalived still fails over and back", flush=True)
        for verb, master in (("stop", n2), ("start", n1)):
            n1.must(f"systemctl {verb} keepalived")
            self._wait_for_holder(WEB, master)
            connections = self._connect(WEB, 8080)
        with n1.in_network("ip", "-ts", "-4", "monitor", "address") as monitor:
            list(steps)
            cluster.wait_for_standby(WEB)
            monitor.terminate()
            events = re.findall(rf"^\[(\S+)\] .*inet {WEB}/", monitor.communicate()[0], re.M)
        removed, added = map(datetime.datetime.fromisoformat, events[:2])
        print(f"    the address was absent for {(added - removed).total_seconds():.2f} s")
        if added - removed > datetime.timedelta(seconds=1):
            raise Failed("the migration was an outage")
        self._require_all(connections, "after the migration")

    def _firewalld(self, connections: "subprocess.Popen[str]") -> None:
        print("==> firewalld starts, reloads and restarts under a balancer", flush=True)
        cluster = self._cluster
        for host in cluster.hosts:
            host.must("firewall-offline-cmd --add-port=7379-7380/tcp --add-port=8080/tcp")
            host.must("systemctl start firewalld && firewall-cmd --state")
        for command in ("firewall-cmd --reload", "systemctl restart firewalld"):
            holder = cluster.holder(_BALANCER)
            holder.must(command)
            self._require_all(connections, f"after {command}")
            cluster.wait_for_standby(_BALANCER)
            cluster.move(_BALANCER, cluster.other_host(holder))
            self._require_all(connections, "after a move")

    def _radvd(self) -> None:
        print("==> A client keeps the default route that radvd advertises", flush=True)
        cluster, client = self._cluster, self._cluster.client
        self._n1.must(f"kvctl address add {_ROUTER} --name router --interface eth0")
        cluster.wait_for_standby(_ROUTER)
        first = cluster.holder(_ROUTER)
        (first.root / "etc/radvd.conf").write_text(_RADVD)
        first.must("systemctl start radvd")

        def has_route() -> bool:
            return _ROUTER in client.must("ip -6 route show default")

        wait_until("an advertised route", has_route)
        client.run(f"curl -s -m 1 'http://[{_ROUTER}%eth0]:8080/'")
        expect(client.must(f"ip -6 neighbor show {_ROUTER}"), "router")
        # Only the first holder advertises, so nothing would restore a route that is dropped.
        first.kill("radvd")
        cluster.move(_ROUTER, cluster.other_host(first))
        time.sleep(6)
        if not has_route():
            raise Failed("the announcements removed the client's default route")

    def _kube_proxy(self, connections: "subprocess.Popen[str]") -> None:
        proxy, cluster = shutil.which("kube-proxy"), self._cluster
        if not proxy:
            report_skip("kube-proxy beside Quoin: it needs micromamba")
            return
        print(f"==> kube-proxy programs {_SERVICES} services on the holder", flush=True)
        holder, token = cluster.holder(_VIP), secrets.token_hex()
        cluster.move(_BALANCER, holder)
        self._start_api_server(token)
        create = " ".join(map(str, (*script("kubernetes_services.py"), token)))
        cluster.server.network_shell(f"{create} 0 {_SERVICES} {holder.name}={holder.address}")
        server = {"server": f"https://{cluster.server.address}:6443"}
        configuration = {
            "clusters": [{"name": "c", "cluster": {**server, "insecure-skip-tls-verify": True}}],
            "users": [{"name": "c", "user": {"token": token}}],
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}],
            "current-context": "c",
        }
        (holder.root / "root/kubeconfig").write_text(json.dumps(configuration))
        shutil.copy(proxy, holder.root / "root")
        history = holder.must("kvctl vip history").count("\n")
        holder.must(
            "systemd-run --unit kube-proxy /root/kube-proxy --kubeconfig /root/kubeconfig "
            "--conntrack-max-per-core 0 --oom-score-adj 0"
        )

        def programs(index: int) -> bool:
            return f"default/service-{index} " in holder.must("timeout 20 iptables-save -t nat")

        wait_until("all services in iptables", lambda: programs(_SERVICES - 1), 120)
        cluster.server.network_shell(f"{create} {_SERVICES} 1")
        wait_until("a further service in iptables", lambda: programs(_SERVICES))
        self._require_all(connections, "beside kube-proxy")
        cluster.wait_for_standby(_BALANCER)
        if holder.must("kvctl vip history").count("\n") != history:
            raise Failed("the VIP moved")
        holder.must("systemctl stop kube-proxy")

    def _start_api_server(self, token: str) -> None:
        server = self._cluster.server
        home, programs = server.root / "root", self._n1.root / "usr/bin"
        (home / "tokens").write_text(f"{token},admin,admin,system:masters\n")
        server.network_shell(f"openssl genrsa -out {home}/key 2>/dev/null")
        server.network_shell(f"{programs}/kvctl cluster init --nodes=1 --vip=none --data={home}/c")
        store = f"{programs}/kvnode --config {home}/c/n1/node.yaml"
        api = (
            f"kube-apiserver --etcd-servers=http://127.0.0.1:7381 --cert-dir={home} "
            f"--advertise-address={server.address} --token-auth-file={home}/tokens "
            "--service-cluster-ip-range=10.96.0.0/16 --service-account-issuer=drill "
            f"--service-account-key-file={home}/key --service-account-signing-key-file={home}/key"
        )
        for index, command in enumerate((store, api)):
            line = f"exec {command} >{home}/{index}.log 2>&1"
            self._stack.enter_context(server.in_network("sh", "-c", line))
        ready = f"curl -fsk -H 'Authorization: Bearer {token}' https://127.0.0.1:6443/readyz"
        wait_until("kube-apiserver", lambda: server.run(ready).status == 0, 90)

    def _at_rest(self, last_move: float) -> None:
        print("==> At rest, the ruleset's generation does not change", flush=True)
        # A former holder removes its fence at the first announcement after two minutes.
        time.sleep(max(3, last_move + 160 - time.monotonic()))
        before = [_generation(host) for host in self._cluster.hosts]
        time.sleep(20)
        after = [_generation(host) for host in self._cluster.hosts]
        if before != after:
            raise Failed(f"the generations went from {before} to {after}")
        status = self._n1.must("kvctl status --check")
        print(status, end="", flush=True)


if __name__ == "__main__":
    _print_generation()
