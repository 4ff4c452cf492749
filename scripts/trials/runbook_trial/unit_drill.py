"""The drill of UNITS.md: a wrapper whose member resists being stopped."""

import contextlib
import json
import os
import signal
import threading
import time

from exemptions import check_exemption
from nspawn import Failed, Machine, wait_until
from runbook import rejected
from service_cluster import ServiceCluster

_ADDRESS = "10.0.0.90"
_SYSTEM = "/etc/systemd/system"
_WRAPPER = "[Service]\nType=oneshot\nExecStart=/bin/true\nRemainAfterExit=on\n"
# While /run/stubborn exists, ExecStop= and ExecStopPost= hang. Every stop leaves a child behind.
_MEMBER = """[Unit]
PartOf=db.service
ReloadPropagatedFrom=db.service
Before=db.service
[Service]
ExecStartPre=sh -c 'test ! -e /run/slow || sleep 4'
ExecStart=sh -c 'sleep infinity & exec sleep infinity'
ExecReload=true
ExecStop=-sh -c 'test ! -e /run/stubborn || sleep infinity'
ExecStopPost=-sh -c 'test ! -e /run/stubborn || sleep infinity'
KillMode=process
TimeoutStopSec=1h
[Install]
WantedBy=multi-user.target
"""
_UNITS = {
    "db": f"[Unit]\nWants=db@main.service\n{_WRAPPER}ExecReload=/bin/true\n",
    "db@": _MEMBER,
    "loose": f"[Unit]\nWants=box.service\n{_WRAPPER}",
    "box": "[Service]\nExecStart=/usr/bin/docker run box\n",
}
# dpkg holds its lock while it runs this, as it does for a package's scripts.
_UPGRADE = """mkdir -p db/DEBIAN && cd db/DEBIAN &&
printf 'Package: db\nVersion: 1\nArchitecture: all\nMaintainer: x\nDescription: x\n' >control &&
printf '#!/bin/sh\nsystemctl stop db; sleep 4; systemctl start db\n' >postinst &&
chmod 755 . postinst && cd && dpkg-deb --build db && dpkg --install db.deb"""


def _processes(host: Machine, *patterns: str) -> list[int]:
    """The processes in the cgroups below system.slice that match."""
    found: list[int] = []
    for pattern in patterns:
        with contextlib.suppress(OSError):
            for path in host.cgroup.glob(f"payload/system.slice/{pattern}/cgroup.procs"):
                found += map(int, path.read_text().split())
    return found


def _runs(host: Machine) -> bool:
    return bool(_processes(host, "system-db.slice/*"))


def _signal(processes: list[int], number: signal.Signals) -> None:
    for process in processes:
        with contextlib.suppress(ProcessLookupError):
            os.kill(process, number)


class UnitDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster, self._hosts, self._witness = cluster, cluster.hosts, cluster.witness
        # Samples in which the unit had processes on a host, and on both.
        self._sightings = self._overlaps = 0
        self._excused = 0

    def run(self) -> None:
        self._cluster.create()
        self._set_up()
        done = threading.Event()
        threading.Thread(target=self._observe, args=[done], daemon=True).start()
        try:
            self._witness.must(f"kvctl address add {_ADDRESS} --name db --nodes 1,2 --unit db")
            self._restarts()
            self._failovers()
            self._standby()
        finally:
            done.set()
        self._clean_up()

    def _observe(self, done: threading.Event) -> None:
        while not done.wait(0.01):
            # Twice, because the hosts are not read at the same instant.
            runs = [_runs(host) for host in [*self._hosts, self._hosts[0]]]
            self._sightings += any(runs)
            self._overlaps += all(runs)

    def _set_up(self) -> None:
        print("==> Units that cannot be tracked are rejected", flush=True)
        n1, n2 = self._hosts
        for host in self._hosts:
            for name, text in _UNITS.items():
                (host.root / _SYSTEM[1:] / f"{name}.service").write_text(text)
            host.must("systemctl enable db@main")
        rejected(n1, "kvctl setup --unit loose", "PartOf=loose.service")
        rejected(n1, "kvctl setup --unit box", "docker run")
        n2.must("systemctl start db && touch /run/stubborn")
        for host in self._hosts:
            host.must("kvctl setup --unit db")
        # n1 keeps only the files that release 0.2.0 writes.
        n1.must(f"rm -r {_SYSTEM}/db@*.d {_SYSTEM}/quoin-hold-db@*.d && systemctl daemon-reload")

    def _assignment(self) -> object:
        listed = json.loads(self._witness.must("kvctl --timeout 20s address ls -o json"))
        return next(entry["since_ms"] for entry in listed["addresses"] if entry["name"] == "db")

    def _settle(self) -> tuple[Machine, Machine]:
        """Waits for a holder that runs the unit and for a standby, and returns them."""
        self._cluster.wait_for_all_nodes()
        holder = self._cluster.holder(_ADDRESS)
        wait_until("the member", lambda: holder.run("systemctl is-active db@main").status == 0)
        warning = f"{_ADDRESS} has no standby"
        wait_until("a standby", lambda: warning not in self._witness.run("kvctl status").text, 90)
        for host in self._hosts:
            host.must("rm -f /run/stubborn")
        before = self._sightings
        wait_until("the observer to see the unit", lambda: self._sightings > before)
        if self._overlaps > self._excused:
            raise Failed("the unit had processes on both hosts")
        return holder, self._cluster.other_host(holder)

    def _restarts(self) -> None:
        print("==> Restarts and reloads move nothing", flush=True)
        holder, before = self._settle()[0], self._assignment()

        def check(action: str) -> None:
            time.sleep(2.5)
            if self._assignment() != before or holder.run("systemctl is-active db@main").status:
                raise Failed(f"the unit did not survive {action}")

        for command in (
            "systemctl restart db && systemctl reload db",
            "touch /run/slow && systemctl restart db@main && rm /run/slow",
            "systemctl stop db && systemctl start db",
            "systemctl daemon-reload && systemctl daemon-reexec",
            _UPGRADE,
        ):
            holder.must(command)
            check(command)
        systemd = _processes(holder, "../init.scope")
        _signal(systemd, signal.SIGSTOP)
        time.sleep(4)
        _signal(systemd, signal.SIGCONT)
        check("a pause of systemd")

    def _failovers(self) -> None:
        print("==> Every process is gone before another host starts the unit", flush=True)
        quoin = ("quoin-*", "system-quoin*/*")
        self._fail_over("Quoin is killed", signal.SIGKILL, *quoin)
        self._fail_over("Quoin hangs", signal.SIGSTOP, *quoin)
        self._fail_over("the member crashes", signal.SIGKILL, "system-db.slice/*")
        self._fail_over("kvnode and systemd hang", signal.SIGSTOP, "quoin-*", "../init.scope")

    def _fail_over(self, fault: str, number: signal.Signals, *patterns: str) -> None:
        holder, standby = self._settle()
        before, began = self._assignment(), time.monotonic()
        # A systemd that resumes spawns ExecStop= late, which can only be killed after the fact.
        is_systemd_paused = "../init.scope" in patterns
        if not is_systemd_paused:
            holder.must("touch /run/stubborn")
        old, victims = set(_processes(holder, "system-db.slice/*")), _processes(holder, *patterns)
        _signal(victims, number)
        try:
            wait_until("a new assignment", lambda: self._assignment() not in (before, None))
            wait_until("the unit to run", lambda: _runs(holder) or _runs(standby))
            survivors = old & set(_processes(holder, "system-db.slice/*"))
            if self._overlaps > self._excused or survivors:
                raise Failed(f"{fault}: a process outlived the takeover")
        finally:
            _signal(victims, signal.SIGCONT)
        print(f"{holder.name}: {fault}: {time.monotonic() - began:.1f} s", flush=True)
        if is_systemd_paused:
            stopped = "systemctl is-failed db@main"
            wait_until("systemd to catch up", lambda: holder.run(stopped).status == 0)
            self._excused = self._overlaps
            check_exemption("unit-under-paused-systemd", self._excused, 1)

    def _standby(self) -> None:
        print("==> Members do not start on a standby", flush=True)
        standby = self._settle()[1]
        standby.must("systemctl start db db@main db@other")
        standby.shut_down()
        standby.boot()
        self._settle()
        standby.must(f"mv {_SYSTEM}/db.service . && systemctl mask db")
        self._cluster.wait_for("kvctl address ls -o json", "db.service is masked")
        standby.must(f"mv db.service {_SYSTEM} && systemctl daemon-reload")
        self._settle()
        standby.must("systemd-run --unit stray --property PartOf=db@main.service sleep infinity")
        wait_until("a new member to be stopped", lambda: not standby.runs("stray"), 10)

    def _clean_up(self) -> None:
        print("==> Deleting the unit's drop-in frees its members", flush=True)
        host = self._hosts[0]
        self._witness.must(f"kvctl address rm {_ADDRESS}")
        host.must("systemctl disable --now quoin-hold-db.socket")
        host.must("systemctl stop 'quoin-hold-db@*'")
        host.must(f"rm {_SYSTEM}/db.service.d/50-quoin.conf && systemctl daemon-reload")
        host.must("systemctl start db && systemctl is-active db@main")
