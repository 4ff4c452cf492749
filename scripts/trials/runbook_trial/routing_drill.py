"""`setup --balancer` makes no host a router, and leaves routers and containers alone."""

import contextlib

from nspawn import Failed, Machine, NetworkHost, wait_until
from runbook import expect
from service_cluster import ServiceCluster

_SETUP = "kvctl setup --balancer --networks 10.0.0.0/24,fd00::/64"


def _ipv6(address: str) -> str:
    _, _, site, number = address.split(".")
    return f"fd0{site}::{number}"


def is_routed(
    source: NetworkHost, router: Machine, target: NetworkHost, ipv6: bool = False
) -> bool:
    """Whether datagrams arrive through `router`. One direction suffices, so no reply is needed."""
    gateway = source.address.rpartition(".")[0] + "." + router.address.rpartition(".")[2]
    to, via = (_ipv6(address) if ipv6 else address for address in (target.address, gateway))
    chain = "chain input { type filter hook input priority 0; udp dport 9 counter drop; }"
    target.network_shell(f"nft 'table inet probe {{ {chain}; }}'")
    source.network_shell(
        f"ip neighbor flush to {via}; ip route add {to} via {via}; "
        f"for _ in 1 2 3 4 5 6; do echo >/dev/udp/{to}/9; sleep 0.2; done; ip route delete {to}"
    )
    return "packets 0 " not in target.network_shell(
        "nft list table inet probe; nft delete table inet probe"
    )


class RoutingDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._n1, self._n2, self._n3 = cluster.nodes
        self._outside, self._inside = cluster.client, NetworkHost("inside", "10.0.1.11")

    def run(self) -> None:
        with contextlib.ExitStack() as stack:
            self._inside.connect()
            stack.callback(self._inside.delete)
            for end in (self._outside, self._inside):
                end.network_shell(f"ip address add {_ipv6(end.address)}/64 dev eth0 nodad")
            self._plain_host(self._n1)
            self._router(self._n2)
            self._container_bridge(self._n3)

    def _expect(self, host: Machine, when: str, *wanted: bool, link: str = "eth1") -> None:
        """`wanted`: whether the host routes IPv4 and IPv6, in either direction."""
        print(f"==> Routing {when}: {wanted}", flush=True)
        for name, address in (("eth0", host.address), (link, host.inside_address)):
            host.must(f"ip address replace {_ipv6(address)}/64 dev {name} nodad")
        wait_until("link-local addresses", lambda: not host.must("ip -6 address show tentative"))
        for source, target in ((self._outside, self._inside), (self._inside, self._outside)):
            found = tuple(is_routed(source, host, target, ipv6) for ipv6 in (False, True))
            if found != wanted:
                raise Failed(f"{host.name} routes IPv4 and IPv6 from {source.name}: {found}")

    def _plain_host(self, host: Machine) -> None:
        host.add_inside_link()
        host.must(f"{_SETUP} --host {host.address}")
        self._expect(host, "after setup", False, False)
        host.must("systemctl disable --now quoin-kvnode quoin-vipguard")
        host.network_shell('saved=$(nft list ruleset); nft -f - <<<"flush ruleset; $saved"')
        host.network_shell("nft flush ruleset")
        wait_until("the filter", lambda: "no_routing" in host.network_shell("nft list tables"), 2)
        self._expect(host, "with the node stopped, after a flush", False, False)
        for change, forwarding in (
            ("true", "1"),
            ("dpkg --remove quoin", "0"),
            ("dpkg --install quoin_*.deb", "1"),
        ):
            host.must(change)
            host.shut_down()
            host.boot()
            expect(host.must("cat /proc/sys/net/ipv4/ip_forward"), forwarding)
            self._expect(host, f"after {change} && reboot", False, False)
        host.must(f"{_SETUP} --routing on && {_SETUP}")
        self._expect(host, "with --routing on", True, True)

    def _router(self, host: Machine) -> None:
        host.add_inside_link()
        host.must("echo 1 >/proc/sys/net/ipv4/ip_forward")
        setup = f"{_SETUP},10.0.1.0/24 --host {host.address}"
        expect(host.must(f"{setup} && {setup}"), "IPv4 forwarding was already enabled")
        self._expect(host, "on an IPv4 router", True, False)
        host.must(f"{setup} --routing off")
        self._expect(host, "with --routing off", False, False)

    def _container_bridge(self, host: Machine) -> None:
        host.must(f"{_SETUP} --host {host.address}")
        host.add_inside_link()
        host.must(
            "ip address flush dev eth1 && ip link add guests up type bridge && "
            f"ip link set eth1 master guests && ip address add {host.inside_address}/24 dev guests"
        )
        host.must(_SETUP)
        self._expect(host, "for a bridge that is added later", True, True, link="guests")
