"""What setup permits: forwarding that keeps advertised routes, and a limited choice of VIPs."""

import contextlib

from nspawn import Machine, wait_until
from runbook import expect, rejected
from service_cluster import ServiceCluster, script

_BALANCER = "--balancer --networks 10.0.0.0/25,fd00::/64"
_IPV6 = "/proc/sys/net/ipv6/conf"
_CONFIGURATION = "/etc/quoin/node.yaml"
_NETWORKD = "[Match]\nName=eth0\n[Network]\nKeepConfiguration=static\n"


def _routes(machine: Machine) -> str:
    return machine.must("ip -6 route show default")


def _wait_for_route(machine: Machine, link: str = "eth0") -> None:
    wait_until(f"a route on {machine.name}'s {link}", lambda: f"dev {link} " in _routes(machine))


def _add_link(machine: Machine, name: str) -> None:
    machine.must(f"ip link add {name} link eth0 up type macvlan")


class PermissionDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster
        self._n1, self._n2, self._n3 = cluster.nodes

    def run(self) -> None:
        self._kernel_routes()
        with self._router():
            self._reboot(self._n1)
            _add_link(self._n1, "later")
            _wait_for_route(self._n1, "later")
            self._networkd()
            self._conflicting_configuration()
        self._repair()
        self._vip_limit()

    def _router(self) -> contextlib.AbstractContextManager[object]:
        return self._cluster.client.in_network(*script("router_advertiser.py"))

    def _reboot(self, machine: Machine) -> None:
        machine.shut_down()
        machine.boot()
        expect(machine.must(f"cat {_IPV6}/all/forwarding"), "1")
        _wait_for_route(machine)

    def _kernel_routes(self) -> None:
        print("==> Advertised routes survive --balancer, its undo and a reboot", flush=True)
        n1 = self._n1
        for link in ("eth0.5", "off", "routed"):
            _add_link(n1, link)
        n1.must(f"echo 0 >{_IPV6}/off/accept_ra && echo 1 >{_IPV6}/routed/forwarding")
        # Afterward the router is silent, so a route that was deleted stays deleted.
        with self._router():
            for link in ("eth0", "eth0.5"):
                _wait_for_route(n1, link)
        setup = f"kvctl setup --host 10.0.0.1 --vip 10.0.0.200 {_BALANCER}"
        values = f"cd {_IPV6} && cat eth0.5/accept_ra off/accept_ra routed/accept_ra | xargs"
        n1.must(f"echo 'profile: lna' >{_CONFIGURATION}")
        rejected(n1, setup, "the setup was undone")
        expect(n1.must(values), "1 0 1")
        n1.must(f"rm {_CONFIGURATION} && {setup} && {setup}")
        expect(_routes(n1), "dev eth0 ", "dev eth0.5 ")
        n1.must(f"echo 1 >{_IPV6}/eth0.5/accept_ra && systemctl restart systemd-sysctl")
        expect(n1.must(values), "2 0 1")

    def _networkd(self) -> None:
        print("==> systemd-networkd keeps accepting advertisements", flush=True)
        n2 = self._n2
        (n2.root / "etc/systemd/network/eth0.network").write_text(_NETWORKD)
        n2.must("systemctl enable --now systemd-networkd")
        n2.must("/lib/systemd/systemd-networkd-wait-online --timeout 30")
        n2.must(f"kvctl setup --host 10.0.0.2 {_BALANCER}")
        expect(n2.must(f"cat {_IPV6}/eth0/accept_ra"), "0")
        _wait_for_route(n2)
        self._reboot(n2)
        # The kernel may have added that route before systemd-networkd took over.
        expect(n2.must(f"ip -6 route flush default; cat {_IPV6}/eth0/accept_ra"), "0")
        _wait_for_route(n2)

    def _conflicting_configuration(self) -> None:
        print("==> Setup rejects configuration that would lose the route at boot", flush=True)
        n3, setup = self._n3, f"kvctl setup --host 10.0.0.3 {_BALANCER}"
        n3.must("echo net.ipv6.conf.eth0.accept_ra=1 >/etc/sysctl.d/90-site.conf")
        rejected(n3, setup, "90-site.conf", "accept_ra = 2", "nothing was changed")
        n3.must("rm /etc/sysctl.d/90-site.conf")
        self._cluster.install(n3, "ifupdown")
        interfaces = n3.root / "etc/network/interfaces"
        stanzas = "iface eth0 inet manual\niface eth0 inet6 dhcp\n"
        interfaces.write_text(stanzas)
        rejected(n3, setup, "accept_ra 2", "nothing was changed")
        interfaces.write_text(stanzas + "  accept_ra 2\n")
        n3.must(setup)
        _wait_for_route(n3)

    def _repair(self) -> None:
        print("==> vipguard restores forwarding, also after a plain setup", flush=True)
        n1, switches = self._n1, f"/proc/sys/net/ipv4/ip_forward {_IPV6}/all/forwarding"
        n1.must(f"kvctl setup && systemctl restart quoin-vipguard && echo 0 | tee {switches}")
        wait_until("forwarding", lambda: n1.must(f"cat {switches}").split() == ["1", "1"])
        expect(_routes(n1), "dev eth0 ")

    def _vip_limit(self) -> None:
        print("==> A VIP outside the allowed networks needs kvctl setup", flush=True)
        n1, holder = self._n1, self._cluster.holder
        restart = f"{_CONFIGURATION} && systemctl restart quoin-kvnode"
        holder("10.0.0.200")
        n1.must(f"sed -i s/10.0.0.200/10.0.0.100/ {restart}")
        holder("10.0.0.100")
        n1.must(f"sed -i s/10.0.0.100/10.0.0.201/ {restart}")
        wait_until("advice in the status", lambda: "kvctl setup" in n1.run("kvctl status").text)
        n1.must("! ip address | grep 10.0.0.201")
        for path in ("/etc/quoin", _CONFIGURATION, "/etc/quoin/vipguard.env"):
            n1.must(f"chown quoin {path}")
            rejected(n1, "kvctl setup", f"chown root {path} ")
            n1.must(f"chown root {path}")
        n1.must("kvctl setup")
        holder("10.0.0.201")
