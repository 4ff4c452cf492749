"""A pinned unit and pinned balancers through stops and crashes, and the ways a pin ends."""

import contextlib
import sys
import time
from collections.abc import Iterator

from nspawn import Failed, Machine, NetworkHost, wait_until
from runbook import expect, rejected
from service_cluster import HOST_NAME_FRONTEND, WEB, ServiceCluster, count_connections

_NAT, _DIRECT, _SOURCE = "10.0.0.101", "10.0.0.102", "10.0.0.103"
_PINNED = (WEB, _NAT, _DIRECT)
_NODE, _GUARD = "quoin-kvnode", "quoin-vipguard"
_KILL = "systemctl kill --kill-whom=main --signal=KILL"
_HOOK = '#!/bin/sh\necho "$1" >>/var/lib/quoin/hook.log\n'
_CONNECTIONS = 20
# Longer than a sublease and an address's lifetime, in seconds.
_EXPIRY = 5
# Opens new connections until its input closes. A lost SYN is retransmitted only after a second.
_PROBER = """
import select, socket, sys, time
count, failures = 0, []
while not select.select([sys.stdin], [], [], 0.005)[0]:
    for address in sys.argv[1:]:
        count += 1
        try:
            socket.create_connection((address, 80), 0.9).close()
        except OSError as error:
            failures.append(f"{time.strftime('%T')} {address}: {error}")
print(len(failures), "of", count, "new connections failed", *failures[:5], flush=True)
"""


class PinDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster, self._witness = cluster, cluster.witness
        self._holder, self._standby = cluster.hosts

    def run(self) -> None:
        with contextlib.ExitStack() as stack:
            self._create(stack)
            with self._undisturbed():
                self._for_all("pin")
                self._disturb()
                print("==> Unpinning returns to a lease", flush=True)
                self._for_all("unpin")
                time.sleep(_EXPIRY)
            self._for_all("pin")
            self._repair()
            self._reboot()
            self._force()
            self._remove()

    def _create(self, stack: contextlib.ExitStack) -> None:
        cluster, run = self._cluster, self._witness.must
        cluster.create(HOST_NAME_FRONTEND)
        for host in cluster.hosts:
            hook = host.root / "etc/quoin/programs/notify"
            hook.write_text(_HOOK)
            hook.chmod(0o755)
            host.must("kvctl setup --balancer")
        backend = NetworkHost("backend", "10.0.0.40")
        backend.connect()
        stack.callback(backend.delete)
        backend.accept_direct(_DIRECT)
        stack.enter_context(cluster.traffic(backend, "serve", 80))
        options = f"--backends {backend.address}:80 --timeout 30s"
        run(f"kvctl balancer add nat {_NAT}:80 --source {_SOURCE} {options}")
        run(f"kvctl balancer add direct {_DIRECT}:80 --mode direct {options}")
        run(f"kvctl address set {WEB} --hook notify")
        for address in _PINNED:
            for host in (self._standby, self._holder):
                cluster.wait_for_standby(address)
                cluster.move(address, host)
            cluster.wait_for_standby(address)

    def _for_all(self, verb: str) -> None:
        for address in _PINNED:
            self._witness.must(f"kvctl address {verb} {address} --timeout 30s")

    @staticmethod
    def _history(host: Machine) -> str:
        """Changes if the unit restarts or a hook runs."""
        return host.must("systemctl show -p MainPID haproxy; cat /var/lib/quoin/hook.log")

    @contextlib.contextmanager
    def _undisturbed(self) -> Iterator[None]:
        cluster, client = self._cluster, self._cluster.client
        before = self._history(self._holder)
        with (
            cluster.traffic(client, "connect", _NAT, 80, _CONNECTIONS, client.address) as nat,
            cluster.traffic(client, "connect", _DIRECT, 80, _CONNECTIONS, client.address) as direct,
            client.in_network(sys.executable, "-c", _PROBER, *_PINNED) as prober,
        ):
            yield
            result = prober.communicate()[0].strip()
            print(f"    {result}", flush=True)
            counts = [sum(count_connections(flows).values()) for flows in (nat, direct)]
        if not result.startswith("0 of") or counts != [_CONNECTIONS] * 2:
            raise Failed("clients noticed")
        if (after := self._history(self._holder)) != before:
            raise Failed(f"the unit restarted or a hook ran: {before!r}, then {after!r}")

    def _disturb(self) -> None:
        print("==> Pins outlive every process of Quoin, with and without a quorum", flush=True)
        faults = [
            f"{_KILL} 'quoin-hold-*.service'",
            f"{_KILL} {_GUARD}",
            f"{_KILL} {_NODE}",
            f"systemctl restart {_NODE} {_GUARD}",
            f"systemctl stop {_GUARD} {_NODE}; sleep {_EXPIRY}; systemctl start {_NODE}",
        ]
        self._holder.must("dpkg --install quoin_*.deb")
        for verb in ("stop", "start"):
            for fault in faults:
                print(f"    {time.strftime('%T')} {fault}", flush=True)
                self._holder.must(fault)
                time.sleep(2)
                if self._standby.runs("haproxy") or not self._cluster.serves_web():
                    raise Failed("the pinned address is down, or has failed over")
            for node in (self._standby, self._witness):
                node.must(f"systemctl {verb} {_NODE}")
        self._cluster.wait_for_all_nodes()

    def _repair(self) -> None:
        print("==> A flush, a lost link and a stopped unit are repaired in place", flush=True)
        cluster, client = self._cluster, self._cluster.client
        self._holder.network_shell("nft flush ruleset")
        self._holder.must("systemctl stop haproxy")
        self._holder.must(f"ip link set eth0 down; sleep {_EXPIRY}; ip link set eth0 up")
        wait_until("a response from HAProxy", cluster.serves_web)
        self._expect_nothing_on(self._standby)
        wait_until(
            "every address to serve",
            lambda: self._witness.run("kvctl address ls").text.count("serving;") == len(_PINNED),
        )
        for address in (_NAT, _DIRECT):
            with cluster.traffic(client, "connect", address, 80, 1, client.address) as flows:
                if not count_connections(flows):
                    raise Failed(f"{address} does not forward")

    def _expect_nothing_on(self, host: Machine) -> None:
        held = [it for it in (*_PINNED, _SOURCE) if host in self._cluster.hosts_with(it)]
        if held or host.runs("haproxy"):
            raise Failed(f"{host.name} still has the unit or the addresses {held}")

    def _reboot(self) -> None:
        print("==> After a reboot, the host needs a quorum", flush=True)
        for node in (self._standby, self._witness):
            node.must(f"systemctl stop {_NODE}")
        self._holder.shut_down()
        self._holder.boot()
        time.sleep(_EXPIRY)
        self._expect_nothing_on(self._holder)
        expect(self._history(self._holder).split()[-1], "release")
        for node in (self._standby, self._witness):
            node.must(f"systemctl start {_NODE}")
        wait_until("the unit on its host", lambda: self._holder.runs("haproxy"))
        self._for_all("unpin")

    def _force(self) -> None:
        print("==> A lone survivor probes, pins, and is adopted", flush=True)
        cluster, survivor = self._cluster, self._standby
        for node in (self._witness, self._holder):
            node.cut_power()
        time.sleep(_EXPIRY)
        force = f"kvctl address pin {WEB} --force --yes"
        cluster.server.must(f"ip address add {WEB}/32 dev eth0")
        rejected(survivor, force, "power it off")
        cluster.server.must(f"ip address delete {WEB}/32 dev eth0")
        survivor.must(force)
        wait_until("a response from the survivor", cluster.serves_web)
        before = self._history(survivor)
        for node in (self._witness, self._holder):
            node.boot()
        cluster.wait_for_all_nodes()
        time.sleep(_EXPIRY)
        if self._history(survivor) != before or not cluster.serves_web():
            raise Failed("the cluster did not adopt the forced pin")

    def _remove(self) -> None:
        print("==> vipguard --unpin and the package's removal leave nothing", flush=True)
        cluster, host = self._cluster, self._standby
        for address in (_NAT, _DIRECT):
            cluster.wait_for_standby(address)
            cluster.move(address, host)
        self._for_all("pin")
        rejected(host, f"vipguard --unpin {_NAT}", "systemctl stop")
        host.must(f"systemctl stop {_NODE} {_GUARD} && vipguard --unpin {_NAT}")
        if cluster.hosts_with(_SOURCE) or not cluster.serves_web():
            raise Failed("--unpin did not remove exactly one group")
        host.must("dpkg --remove quoin")
        self._expect_nothing_on(host)
        host.must("test ! -e /run/quoin/vipguard.sock.pins")
        if "quoin_guard" in host.network_shell("nft list tables"):
            raise Failed("the tables are left")
