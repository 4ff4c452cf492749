"""One emulated machine, beside two native members, on a distribution's kernel."""

import contextlib
import itertools
import json
import os
import pathlib
import re
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from guest import LAN, Guest, Unmet
from nspawn import Failed, NetworkHost, wait_until
from testbed.cluster import QuoinCluster
from testbed.http_client import HTTPClient
from testbed.process import Process

_VIP, _UNIT_ADDRESS, _NAT, _DIRECT = "10.0.0.100", "10.0.0.80", "10.0.0.101", "10.0.0.102"
_GUEST = 3
# The host's time, in which a busy guest gets little done.
_PATIENCE = 240
_PERMIT = "/run/quoin-units/shop.service.permit"
_UNIT = f"""[Service]
ExecStart=sleep infinity
ExecStop=sh -c 'if [ -e {_PERMIT} ]; then echo early; else echo handed over; fi >>/root/stops'
"""
# A client inside the guest shares its clock, and its packets pass the fence.
_INNER_CLIENT = """
ip netns add client
ip link add inner up type veth peer eth0 netns client
ip address add 192.168.7.1/24 dev inner
printf '%s\\n' 'link set eth0 up' 'address add 192.168.7.2/24 dev eth0' \\
  'route add default via 192.168.7.1' | ip -netns client -batch -
"""


class KernelDrill:
    def __init__(
        self, programs: pathlib.Path, image: pathlib.Path, package: pathlib.Path, work: pathlib.Path
    ) -> None:
        self._programs, self._package = programs, package
        self._guest = Guest(_GUEST, image, work)
        self.guests = [self._guest]
        self._guest.power_on()
        self._hosts = [NetworkHost(f"h{number}", f"10.0.0.{number}") for number in (1, 2, 4)]
        for host in self._hosts:
            host.create(LAN)
            host.network_shell("echo 1 >/proc/sys/net/ipv4/ip_forward")
        backend = self._hosts[2]
        backend.accept_direct(_DIRECT)
        server = [*backend.prefix, "python3", "-m", "http.server", "80", "--directory", str(work)]
        self._backend = Process(server, work / "backend.log")
        # The guest's clock falls behind while it works, so the others must be patient with it.
        settings = {
            "PROFILE": "wan", "HEALTH_MOVES": "off", "VIP_MODE": "interface", "VIP_ADDRESS": _VIP,
            "VIP_INTERFACE": "eth0",
        }  # fmt: skip
        self._cluster = QuoinCluster(
            programs,
            work / "natives",
            machines=[host.address for host in self._hosts[:2]],
            prefix=lambda number: self._hosts[number - 1].prefix,
            environment=os.environ | {f"QUOIN_{key}": value for key, value in settings.items()},
        )
        self._cluster.add_guards("10.0.0.0/24")
        # The native member to which commands go.
        self._member = 1

    def steps(self) -> Iterator[Callable[[], str]]:
        yield self._install
        yield self._reboot
        yield self._take_over_balancers
        yield self._step_clock
        yield self._freeze_holder
        yield self._cut_power
        yield self._lack_module
        yield self._kill_check
        yield self._lower_memory_limit

    # Commands and observations

    def _kvctl(self, command: str) -> str:
        host = self._hosts[self._member - 1]
        words = [*host.prefix, str(self._programs / "kvctl"), *command.split()]
        words += [f"--endpoints={host.address}:7379", "--timeout=90s"]
        result = subprocess.run(words, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise Failed(f"kvctl {command}: {result.stdout}{result.stderr}")
        return result.stdout

    def _get(self, path: str) -> Any:
        return self._cluster.call(self._member, "GET", path)

    def _wait_for_guest(self) -> None:
        def is_voter() -> bool:
            with contextlib.suppress(OSError):
                return bool(self._get("/v1/cluster")["can_lose"] == 1)
            return False

        wait_until("the guest to be a voter", is_voter, _PATIENCE)

    def _health(self, address: str) -> Any:
        nodes = self._get("/v1/addresses")["nodes"]
        found = (each for node in nodes if node["node"] == _GUEST for each in node["health"])
        return next((each for each in found if each["address"] == address), {"state": "unknown"})

    def _wait_for_standby(self, address: str) -> None:
        wait_until(
            f"the guest to be healthy for {address}",
            lambda: self._health(address)["state"] == "healthy",
            _PATIENCE,
        )

    def _wait_for_address(self, address: str) -> None:
        command = f"until ip -o address | grep -qF ' {address}/'; do sleep 0.5; done"
        self._guest.must(command, seconds=_PATIENCE)

    def _lead(self) -> None:
        # On a busy host the guest's clock is so slow that it can take the previous holder's last
        # frames for a conflict, and pass the leadership on.
        def has_moved() -> bool:
            with contextlib.suppress(Failed):
                self._kvctl(f"leader move {_GUEST}")
                return f" {_VIP}/" in self._guest.must("sleep 1; ip -o address")
            return False

        wait_until("the guest to lead and hold the VIP", has_moved, _PATIENCE)

    @contextlib.contextmanager
    def _pinging(self, address: str) -> Iterator[list[int]]:
        """Pings every 10 ms of the guest's time. The list gets the lost pings' numbers."""
        self._guest.must(
            f"ip netns exec client ping -n -i 0.01 {address} </dev/null >pings 2>&1 & echo $! >pid;"
            "until grep -q icmp_seq pings; do sleep 0.1; done"
        )
        lost: list[int] = []
        yield lost
        text = self._guest.must("sleep 3; kill -INT $(<pid); sleep 0.2; cat pings")
        answered = {int(number) for number in re.findall(r"icmp_seq=(\d+) ttl", text)}
        sent = int(re.findall(r"(\d+) packets transmitted", text)[0])
        # The last one may have been under way.
        lost += sorted(set(range(1, sent)) - answered)

    def _guest_client(self) -> HTTPClient:
        """A restricted user's connection to the guest's node."""
        return HTTPClient(self._guest.address, 7379, 60, self._cluster.tls, lambda _: self._login)

    def _node_pid(self) -> str:
        return self._guest.must("systemctl show --property=MainPID --value quoin-kvnode")

    # Steps

    def _install(self) -> str:
        self._backend.start()
        self._cluster.start()
        self._kvctl("role add app")
        self._kvctl("role permit app readwrite app/ --prefix")
        password = self._cluster.directory / "app-password"
        password.write_text("the drill's password")
        self._kvctl(f"user add app --role app --password-file {password}")
        with HTTPClient("10.0.0.1", 7379, 60, self._cluster.tls) as client:
            login = json.dumps({"user": "app", "password": password.read_text()})
            token = json.loads(client.request("POST", "/v1/login", login)[1])["token"]
        self._login = f"Bearer {token}"
        guest = self._guest
        guest.wait_for_boot()
        guest.install(self._package)
        guest.write("/etc/systemd/system/shop.service", _UNIT)
        join = self._kvctl(f"member token --data {self._cluster.directory}").split()[2]
        guest.must(
            f"kvctl setup --join {join} --balancer --unit shop.service --set profile=lan",
            seconds=600,
        )
        self._wait_for_guest()
        self._kvctl(f"address add {_UNIT_ADDRESS} --name shop --unit shop.service --nodes {_GUEST}")
        for name, address, mode in (("nat", _NAT, "nat"), ("direct", _DIRECT, "direct")):
            self._kvctl(
                f"balancer add {name} {address}:80 --backends 10.0.0.4:80 --mode {mode} --nodes 1"
            )
            self._kvctl(f"address set {address} --nodes 1,{_GUEST}")
        self._wait_for_address(_UNIT_ADDRESS)
        errors = guest.run("journalctl -q -t kvnode -t kvctl -t vipguard | grep -i 'failed to'")
        if errors.text:
            raise Unmet(f"a healthy start logs errors:\n{errors.text}")
        versions = guest.must("echo $(uname -r), $(systemctl --version | head -1)")
        return f"installed on Linux {versions.strip()}"

    def _reboot(self) -> str:
        self._guest.must("until systemctl --quiet is-active shop; do sleep 0.5; done; sleep 2")
        # As after a package's installation. systemd then reads transient units back from files.
        self._guest.must("systemctl daemon-reload")
        self._guest.reboot()
        self._wait_for_guest()
        self._wait_for_address(_UNIT_ADDRESS)
        if (stops := self._guest.must("cat stops")) != "handed over\n":
            raise Unmet(f"systemd stopped the managed unit before Quoin did: {stops!r}")
        return "a reboot hands the managed unit over before it stops, and the node returns"

    def _take_over_balancers(self) -> str:
        self._guest.must(f"set -e; {_INNER_CLIENT}")
        self._lead()
        for address in (_NAT, _DIRECT):
            self._wait_for_standby(address)
        modules = "cut -d' ' -f1 /proc/modules"
        loaded, term = set(self._guest.must(modules).split()), self._get("/v1/cluster")["term"]
        with self._pinging(_VIP) as lost:
            for address in (_NAT, _DIRECT):
                self._kvctl(f"address move {address} --to {_GUEST}")
                self._wait_for_address(address)
                opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
                opener.open(f"http://{address}/", timeout=60).close()
        late = set(self._guest.must(modules).split()) - loaded
        status = self._get("/v1/cluster")
        if lost or late or status["term"] != term:
            raise Unmet(
                f"the takeovers lost {len(lost)} pings of the VIP, loaded the modules {late}, and "
                f"changed the term from {term} to {status['term']}"
            )
        warnings = [p for p in status["health"]["problems"] if p["code"] == "address_at_risk"]
        if warnings:
            raise Unmet(f"healthy addresses have warnings: {warnings}")
        return "the first takeover of a NAT and a direct balancer costs no ping and no election"

    def _step_clock(self) -> str:
        with self._pinging(_UNIT_ADDRESS) as lost:
            self._guest.must(
                "for step in '-1 hour' '-1 hour' '+2 hours'; do date -s \"$step\"; sleep 1.3; done"
            )
        # The fence is closed until vipguard has been woken.
        if len(lost) > 3:
            raise Unmet(f"three steps of the clock lost the pings {lost}")
        return f"three steps of the clock lose {len(lost)} pings, 10 ms apart"

    def _freeze_holder(self) -> str:
        guest, units = self._guest, "quoin-kvnode quoin-vipguard"
        self._lead()
        # On lo the address does not expire, so only the fence can stop it.
        guest.must(
            f"systemd-analyze service-watchdogs no && systemctl freeze {units} && "
            f"ip address add {_VIP}/32 dev lo && sleep 1"
        )
        if guest.run(f"ip netns exec client ping -c 5 -i 0.1 -W 1 {_VIP}").status == 0:
            raise Failed("a frozen holder still answers at the VIP")

        def is_served_elsewhere() -> bool:
            with contextlib.suppress(OSError), HTTPClient(_VIP, 7379, 2, self._cluster.tls) as vip:
                return vip.request("GET", "/readyz")[0] == 200
            return False

        wait_until("another node to serve the VIP", is_served_elsewhere, 60)
        guest.must(
            f"ip address del {_VIP}/32 dev lo && systemctl thaw {units} && sleep 3 && "
            "systemd-analyze service-watchdogs yes"
        )
        self._wait_for_guest()
        return "the fence stops a frozen holder, and another node takes over"

    def _cut_power(self) -> str:
        cluster = self._cluster
        # For the next step.
        rule = "install nft_dup_ipv4 /bin/false"
        self._guest.must(f"echo {rule} >/etc/modprobe.d/drill.conf && sync")
        self._lead()
        # Now every write needs the guest's disk.
        cluster.kill(2)
        acknowledged: list[str] = []

        def write() -> None:
            with contextlib.suppress(OSError), self._guest_client() as client:
                for key in (f"app/{number}" for number in itertools.count()):
                    if client.request("PUT", f"/v1/kv/{key}", "x")[0] in (200, 201):
                        acknowledged.append(key)

        threading.Thread(target=write, daemon=True).start()
        wait_until("writes", lambda: len(acknowledged) >= 200, _PATIENCE)
        self._guest.cut_power()
        cluster.kill(1)
        self._member = 2
        self._guest.boot()
        cluster.nodes[1].start()

        def keys() -> set[str]:
            with contextlib.suppress(Failed):
                return set(self._kvctl("ls app/").split())
            return set()

        wait_until("a quorum of the guest and the stale member", lambda: bool(keys()), _PATIENCE)
        if lost := set(acknowledged) - keys():
            raise Failed(f"the power cut lost {sorted(lost)}")
        cluster.start_nodes(cluster.nodes[0])
        self._wait_for_guest()
        return f"after a power cut, the guest has all {len(acknowledged)} acknowledged writes"

    def _lack_module(self) -> str:
        self._wait_for_standby(_NAT)
        wait_until(
            "the guest to report on the direct balancer",
            lambda: self._health(_DIRECT)["state"] != "unknown",
            _PATIENCE,
        )
        health = self._health(_DIRECT)
        self._guest.must("rm /etc/modprobe.d/drill.conf")
        self._wait_for_standby(_DIRECT)
        if health["state"] == "healthy" or "nft_dup_ipv4" not in json.dumps(health):
            raise Unmet(f"a host that lacks a module reports {health}")
        return "a host that cannot load a module is no standby until it can"

    def _kill_check(self) -> str:
        guest = self._guest
        pid = self._node_pid()
        guest.must("systemctl set-property --runtime quoin-kvnode MemoryMax=160M")
        # Many small processes, so that the node is the largest in its cgroup.
        hog = "for _ in $(seq 20); do { head -c 12M /dev/zero; sleep 20; } | tail & done; wait"
        guest.write("/etc/quoin/programs/hog", f"#!/bin/sh\n{hog}\n", "755")
        check = "--check program:hog --check-timeout 30s --interval 30s"
        self._kvctl(f"address add 10.0.0.81 --name hog --nodes {_GUEST} {check}")
        events = "/sys/fs/cgroup/system.slice/quoin-kvnode.service/memory.events"
        guest.must(f"while grep -q '^oom_kill 0' {events}; do sleep 1; done; sleep 3")
        self._kvctl("address rm 10.0.0.81")
        guest.must("while pgrep -x hog; do sleep 1; done")
        if self._node_pid() != pid:
            raise Unmet("the node did not survive the OOM kill of a check")
        return "the kernel kills a check that exceeds the memory limit, and not the node"

    def _lower_memory_limit(self) -> str:
        pid = self._node_pid()
        self._guest.must("systemctl set-property --runtime quoin-kvnode MemoryMax=128M; sleep 2")
        self._wait_for_guest()
        self._lead()
        value, deadline = os.urandom(1 << 19), time.monotonic() + 2 * _PATIENCE
        with self._guest_client() as client:
            for number in range(256):
                status, _ = client.request("PUT", f"/v1/kv/app/large/{number}", value)
                if status == 507 or time.monotonic() > deadline:
                    break
        if status != 507 or self._node_pid() != pid:
            raise Failed(f"after {number // 2} MiB of writes, the status is {status}")
        return f"under a lowered limit of 128 MiB, the node rejects writes after {number // 2} MiB"
