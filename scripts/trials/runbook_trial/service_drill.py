"""The drills of KEEPALIVED.md and LOAD-BALANCING.md, and of the hooks in ADDRESSES.md."""

import json
import threading
import time

from nspawn import Failed, Machine, wait_until
from runbook import expect, rejected
from service_cluster import ServiceCluster, count_connections

_OLD_UNIT = "[Service]\nExecStart=sleep infinity\n"
_HOOK = """#!/bin/sh
echo "$1 $QUOIN_FENCING_TOKEN" >>/var/lib/quoin/hook.log
[ "$1" = release ] || [ ! -e /var/lib/quoin/broken ]
"""


class ServiceDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster, self._book = cluster, cluster.book
        self._hosts, self._witness = cluster.hosts, cluster.witness
        self._server, self._client = cluster.server, cluster.client
        self._wait_for, self._holder = cluster.wait_for, cluster.holder
        self._traffic = cluster.traffic

    def run(self) -> None:
        self._cluster.create()
        self._mistakes()
        self._hooks()
        self._managed_unit()
        self._balancer()
        self._takeover()

    def _mistakes(self) -> None:
        print("==> Mistakes with addresses", flush=True)
        run = self._witness.must
        rejected(self._witness, "kvctl address add 10.0.0.2", "address of node 2")
        expect(run(f"kvctl address add {self._server.address} --nodes n1,n2,n9"), "node 9")
        early = f"early 10.0.0.85:80 --backends {self._server.address}:8081"
        expect(run(f"kvctl balancer add {early}"), "run kvctl setup --balancer")
        run("kvctl balancer rm early")
        options = "--group 10.0.0.82 --check http://127.0.0.1/ --hook absent"
        expect(run(f"kvctl address add 10.0.0.81/24 {options}"), "absent is missing")
        rejected(self._witness, "kvctl address add 10.0.0.82", "only one service address")
        rejected(self._witness, "kvctl address add 10.0.0.84 --unit haproxy", "only one service")
        run("kvctl address set web --stop-timeout 2s")
        run("kvctl address set 10.0.0.81 --clear hook --failback 5s")
        self._wait_for("kvctl status", "10.0.0.81 is down on its holder")
        if self._holder("10.0.0.81") is not self._holder("10.0.0.82"):
            raise Failed("the group is apart")
        if run("kvctl endpoints 10.0.0.81"):
            raise Failed("endpoints lists a service that is down")
        expect(run("kvctl address add 10.0.0.81 --group 10.0.0.82"), "check", "failback 5s")
        expect(run("kvctl address ls"), "uses the address")
        if run(f"kvctl address history {self._server.address}").count("\n") != 1:
            raise Failed("another host's address was assigned")
        run(f"kvctl address rm {self._server.address} && kvctl address rm 10.0.0.81")

    def _takeover(self) -> None:
        print("==> A unit that serves at an address in use is left alone", flush=True)
        n1, n2 = self._hosts
        self._wait_for("kvctl status", "can lose 1 more")
        for host in self._hosts:
            (host.root / "etc/systemd/system/old.service").write_text(_OLD_UNIT)
            host.must("systemctl daemon-reload && systemctl start old")
        n1.must("kvctl setup --unit old && ip address add 10.0.0.85/24 dev eth0")
        self._witness.must("kvctl address add 10.0.0.85 --unit old")
        time.sleep(6)
        n1.must("systemctl is-active old")
        n2.must("systemctl stop old")
        n1.must("ip address delete 10.0.0.85/24 dev eth0")
        self._wait_for("kvctl status", "10.0.0.85 has no standby")
        wait_until("the unit to run", lambda: n1.run("systemctl is-active old").status == 0)
        expect(self._witness.must("kvctl address add 10.0.0.255"), "broadcast")
        rejected(self._witness, "kvctl address add 10.0.0.101", "in use by the balancer shop")

    def _hooks(self) -> None:
        print("==> Hooks", flush=True)
        for host in self._hosts:
            hook = host.root / "etc/quoin/programs/notify"
            hook.write_text(_HOOK)
            hook.chmod(0o755)
        n1, n2 = self._hosts
        n1.must("touch /var/lib/quoin/broken")
        self._witness.must("kvctl address add 10.0.0.83 --nodes 1,2 --hook notify")

        def verbs(host: Machine) -> list[str]:
            return host.run("cat /var/lib/quoin/hook.log 2>/dev/null").text.split()[::2]

        wait_until("a failed claim to move", lambda: verbs(n2) == ["claim"])
        expect(" ".join(verbs(n1)), "claim release")
        probe = "curl -sk -o /dev/null -w %{http_code} https://10.0.0.N:7379/readyz/10.0.0.83"
        expect(self._client.must(f"{probe.replace('N', '1')}; {probe.replace('N', '2')}"), "503200")
        self._witness.must("kvctl address set 10.0.0.83 --nodes 2 --verify-interval 200ms")
        wait_until("a verification", lambda: "verify" in verbs(n2))
        self._witness.must("kvctl address set 10.0.0.83 --clear verify-interval")
        n2.must("echo claim 0 >/var/lib/quoin/hook.log")
        n2.must("systemctl kill --signal=KILL quoin-kvnode")
        wait_until("a release after the crash", lambda: verbs(n2) == ["claim", "release", "claim"])
        n2.must("systemctl stop quoin-kvnode")
        expect(verbs(n2)[-1], "release")
        n2.must("systemctl start quoin-kvnode")
        self._witness.must("kvctl address rm 10.0.0.83")

    def _managed_unit(self) -> None:
        print("==> The unit never runs on two hosts", flush=True)
        overlaps, done, seen = [], threading.Event(), threading.Event()

        def observe() -> None:
            while not done.wait(0.01):
                # Twice, because the hosts are not read at the same instant.
                runs = [host.runs("haproxy") for host in [*self._hosts, self._hosts[0]]]
                if any(runs):
                    seen.set()
                if all(runs):
                    overlaps.append(time.time())

        threading.Thread(target=observe, daemon=True).start()
        kill = "systemctl kill --signal=KILL"
        faults = [
            "systemctl restart quoin-kvnode",
            f"{kill} quoin-kvnode quoin-vipguard",
            f"{kill} 'quoin-hold-*.service'",
            "systemctl kill --signal=STOP haproxy quoin-kvnode quoin-vipguard",
            "ip link set eth0 down; sleep 6; ip link set eth0 up",
            "power",
        ]
        for fault in faults:
            self._fail_over(fault)
            seen.clear()
            wait_until("the observer to see the unit", seen.is_set)
        done.set()
        if overlaps:
            raise Failed(f"the unit ran on both hosts at {overlaps[0]}")

    def _fail_over(self, fault: str) -> None:
        self._wait_for("kvctl status", "can lose 1 more")
        holder, before = self._holder("10.0.0.80"), self._assignments()
        wait_until("the unit", lambda: holder.runs("haproxy"))
        began = time.monotonic()
        if fault == "power":
            holder.cut_power()
        else:
            holder.must(fault)
        wait_until("a new holder", lambda: self._assignments() not in (before, None))
        wait_until("the unit to run", lambda: any(host.runs("haproxy") for host in self._hosts))
        print(f"{holder.name}: {fault}: {time.monotonic() - began:.1f} s", flush=True)
        if not holder.is_on:
            holder.boot()

    def _assignments(self) -> object:
        listed = json.loads(self._witness.must("kvctl --timeout 20s address ls -o json"))
        return next(entry["since_ms"] for entry in listed["addresses"] if entry["name"] == "web")

    def _balancer(self) -> None:
        sources = [f"10.0.0.{number}" for number in range(50, 60)]
        for source in sources[1:]:
            self._client.must(f"ip address add {source}/24 dev eth0")
        connect = ("connect", "10.0.0.101", 80, 1000)
        with self._traffic(self._server, "serve", 8081, 8082, 8083):
            self._book.run("Create a balancer")
            self._wait_for("kvctl balancer ls", "3 of 3 backends active")
            for addresses, least in ((sources[:1], 1000), (sources, 950)):
                self._wait_for("kvctl status", "can lose 1 more")
                holder = self._holder("10.0.0.101")
                with self._traffic(self._client, *connect, *addresses) as client:
                    if sum(count_connections(client).values()) != 1000:
                        raise Failed("the balancer does not forward")
                    holder.cut_power()
                    if sum(count_connections(client).values()) < least:
                        raise Failed("connections broke with their holder")
                holder.boot()
                # Closed connections would keep their ports in use for two minutes.
                self._wait_for("kvctl status", "can lose 1 more")
                successor = self._holder("10.0.0.101")
                successor.cut_power()
                successor.boot()
            self._wait_for("kvctl balancer ls", "3 of 3 backends active")
            self._holder("10.0.0.101")
            with self._traffic(self._client, *connect, sources[1]) as client:
                before = count_connections(client)
                self._book.run("Drain a backend")
                if count_connections(client) != before:
                    raise Failed("draining broke connections")
            self._witness.must("kvctl balancer set shop --backend-prefix backends/")
            self._witness.must("kvctl balancer set shop --backends 10.0.0.4:8081=0,10.0.0.4:9")
            self._witness.must("kvctl put backends/a 10.0.0.4:8082 --ttl 60s")
            self._wait_for("kvctl balancer ls", "1 of 3 backends active")
            standby = self._cluster.other_host(self._holder("10.0.0.101"))
            with self._traffic(standby, *connect[:3], 50, standby.address) as client:
                if count_connections(client) != {"8082": 50}:
                    raise Failed("only the registered backend was to get connections")
