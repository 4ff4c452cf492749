"""Balancers for UDP and for IPv6, before and after a failover."""

from nspawn import Failed
from service_cluster import ServiceCluster, count_connections

_FLOWS = 100
_PORTS = (8081, 8082)


class ProtocolDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster

    def run(self) -> None:
        cluster = self._cluster
        cluster.create()
        for machine in (*cluster.hosts, cluster.server, cluster.client):
            machine.must(f"ip address add fd00::{machine.address.split('.')[3]}/64 dev eth0 nodad")
        for host in cluster.hosts:
            host.must("kvctl setup --balancer --networks 10.0.0.0/24,fd00::/64")
            cluster.wait_for_all_nodes()
        # By the client's mode and the balancer's address: the backends' host, and the options.
        balancers = {
            ("send", "10.0.0.101"): ("10.0.0.4", "udp4 10.0.0.101:80 --udp"),
            ("send", "fd00::101"): ("[fd00::4]", "udp6 [fd00::101]:80 --udp"),
            ("connect", "fd00::102"): ("[fd00::4]", "tcp6 [fd00::102]:80"),
        }
        with cluster.traffic(cluster.server, "serve", *_PORTS):
            for server, options in balancers.values():
                backends = ",".join(f"{server}:{port}" for port in _PORTS)
                cluster.witness.must(f"set -f; kvctl balancer add {options} --backends {backends}")
            for mode, address in balancers:
                print(f"==> {'UDP' if mode == 'send' else 'TCP'} to {address}", flush=True)
                self._fail_over(mode, address)

    def _fail_over(self, mode: str, address: str) -> None:
        cluster = self._cluster
        cluster.wait_for_all_nodes()
        holder = cluster.holder(address)
        source = "fd00::50" if ":" in address else cluster.client.address
        with cluster.traffic(cluster.client, mode, address, 80, _FLOWS, source) as client:
            before = count_connections(client)
            if sum(before.values()) != _FLOWS or len(before) != len(_PORTS):
                raise Failed("the balancer does not forward to every backend")
            holder.must("systemctl stop quoin-kvnode")
            if cluster.holder(address) is holder or count_connections(client) != before:
                raise Failed("flows broke or changed their backend in a failover")
        holder.must("systemctl start quoin-kvnode")
