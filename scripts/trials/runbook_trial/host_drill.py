"""A failed setup leaves its host as it was, and the package obeys the host's policy."""

import difflib
import pathlib

from nspawn import Failed, Machine, wait_until
from runbook import expect, rejected
from service_cluster import ServiceCluster

_UNITS = "/etc/systemd/system"
_CHANGES = "--unit web --balancer --networks 10.0.0.0/25,fd00::/64 --backup /srv/backups/quoin"
# Everything that setup may change, except the files that a running node writes.
_STATE = """
cd / && find etc srv var/backups var/lib/quoin -path 'var/lib/quoin/n*/*' -prune \
  -o -path 'var/backups/quoin/*' -type f -o -printf '%p %u %g %m %l\\n' | sort
find etc -type f -exec md5sum {} + | sort -k2
grep . proc/sys/net/ipv?/conf/*/forwarding proc/sys/net/ipv4/conf/all/accept_redirects
grep -s . proc/sys/net/ipv6/conf/*/accept_ra proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal
systemctl show -p Id,ActiveState,UnitFileState,DropInPaths,NeedDaemonReload \
  quoin-kvnode quoin-vipguard quoin-no-routing web quoin-hold-web.socket
xargs -0 </proc/$(systemctl show -p MainPID --value quoin-vipguard)/cmdline
"""


def _override_start(machine: Machine, command: str) -> pathlib.Path:
    """Makes the node's unit run `command` before the node."""
    file = machine.root / _UNITS[1:] / "quoin-kvnode.service.d/drill.conf"
    file.parent.mkdir(exist_ok=True)
    file.write_text(f"[Service]\nExecStartPre=/bin/sh -c '{command}'\n")
    machine.must("systemctl daemon-reload")
    return file


def _remove_override(machine: Machine, file: pathlib.Path) -> None:
    file.unlink()
    machine.must("systemctl daemon-reload")


class HostDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._n1, self._n2, self._n3 = cluster.nodes

    def run(self) -> None:
        for machine in (self._n1, self._n2, self._n3):
            unit = machine.root / _UNITS[1:] / "web.service"
            unit.write_text("[Service]\nExecStart=sleep infinity\n")
            machine.must("systemctl daemon-reload && systemctl start web")
            # The global switch overwrites this.
            machine.must("echo 1 >/proc/sys/net/ipv4/conf/lo/forwarding")
        self._failed_creation()
        self._interrupted_creation()
        self._n1.must("kvctl setup --host 10.0.0.1 && kvctl put kept 1")
        # The node's own tests must work within its unit's sandbox.
        expect(self._n1.must("kvctl doctor --verbose"), "for a sync in /var/lib/quoin/n1")
        self._failed_reconfiguration()
        self._failed_join()
        self._failed_reset()
        self._late_volume()
        self._policy()
        expect(self._n1.must("kvctl setup --vip 10.0.0.3"), "uses the VIP 10.0.0.3")

    def _expect_undone(self, machine: Machine, command: str, *parts: str) -> None:
        before = machine.run(_STATE).text.splitlines()
        rejected(machine, command, "the setup was undone", *parts)
        after = machine.run(_STATE).text.splitlines()
        if before != after:
            changes = "\n".join(difflib.unified_diff(before, after, lineterm="", n=1))
            raise Failed(f"the failed setup has changed {machine.name}:\n{changes}")
        machine.must("systemctl restart web && systemctl is-active web")

    def _failed_creation(self) -> None:
        print("==> A setup whose node does not start is undone", flush=True)
        self._n1.must("echo 'profile: lna' >/etc/quoin/node.yaml")
        self._expect_undone(self._n1, f"kvctl setup --host 10.0.0.1 {_CHANGES}", "lna")
        taken = "kvctl setup --host 10.0.0.1 --vip 10.0.0.2"
        self._expect_undone(self._n1, taken, "uses the VIP 10.0.0.2")
        self._n1.must('rm /etc/quoin/node.yaml && test -z "$(ls /var/backups/quoin)"')

    def _interrupted_creation(self) -> None:
        print("==> An interrupted setup is undone", flush=True)
        override = _override_start(self._n1, "sleep 600")
        is_starting = "systemctl show -p SubState quoin-kvnode | grep -q start-pre"
        # If the trial runs under nohup, kvctl would inherit an ignored SIGHUP.
        command = (
            f"env --default-signal=HUP kvctl setup --host 10.0.0.1 {_CHANGES} & "
            f"until {is_starting}; do sleep 0.2; done; kill -HUP $!; wait $!"
        )
        self._expect_undone(self._n1, f"({command})", "interrupted")
        _remove_override(self._n1, override)

    def _failed_reconfiguration(self) -> None:
        print("==> A node that does not start with new settings gets its old ones", flush=True)
        override = _override_start(self._n1, "! grep -q /srv /etc/quoin/node.yaml")
        self._expect_undone(self._n1, f"kvctl setup {_CHANGES}")
        self._n1.must("kvctl --timeout 20s get kept")
        _remove_override(self._n1, override)

    def _failed_join(self) -> None:
        print("==> A join that the leader gives up on is undone, and can be repeated", flush=True)
        join = self._n1.must("kvctl member token").strip()
        # Only the certificates stay, in a directory that the first attempt creates.
        override = _override_start(self._n2, "false")
        rejected(self._n2, join, "the setup was undone", "keeps the certificates")
        _remove_override(self._n2, override)
        with self._n2.in_network("nft", "-f", "-") as firewall:
            chain = "chain input { type filter hook input priority 0; tcp dport 7380 drop; }"
            firewall.communicate(f"table ip drill {{ {chain}; }}\n")
        self._expect_undone(self._n2, f"{join} {_CHANGES}", "was removed")
        expect(self._n2.must("ls /var/lib/quoin/n* | xargs echo :"), ": tls\n")
        with self._n2.in_network("nft", "delete", "table", "ip", "drill") as firewall:
            firewall.wait()
        expect(self._n2.must(join), "is now a voter")

    def _failed_reset(self) -> None:
        print("==> A failed --reset puts the old node back", flush=True)
        self._n3.must("kvctl setup --host 10.0.0.3 && kvctl put old 1")
        override = _override_start(self._n3, "! grep -q /srv /etc/quoin/node.yaml")
        join = self._n1.must("kvctl member token").strip()
        self._expect_undone(self._n3, f"{join} --reset {_CHANGES}", "token is used up")
        self._n3.must("kvctl --timeout 20s get old")
        _remove_override(self._n3, override)

    def _late_volume(self) -> None:
        print("==> A node waits for its volume, and founds again only with --reset", flush=True)
        machine, setup = self._n3, "kvctl setup --host 10.0.0.3"
        machine.must(
            "systemctl stop quoin-kvnode && mv /var/lib/quoin /srv/volume && "
            "systemctl start quoin-kvnode"
        )
        rejected(machine, setup, "volume is not mounted")
        expect(machine.must("journalctl -q -u quoin-kvnode -n 10"), "volume is not mounted")
        machine.must("mount --bind /srv/volume /var/lib/quoin")
        wait_until("the data", lambda: machine.run("kvctl get old").status == 0)
        machine.must("systemctl stop quoin-kvnode && umount /var/lib/quoin")
        machine.must("systemctl start quoin-kvnode")
        expect(machine.must(f"{setup} --reset"), "the old backups are in", "a new cluster")
        machine.must("kvctl put new 1 && kvctl restore /var/backups/quoin/old-*")
        wait_until("a backup", lambda: machine.run("kvctl restore /var/backups/quoin").status == 0)

    def _policy(self) -> None:
        print("==> The package obeys policy-rc.d", flush=True)
        machine = self._n3
        install, remove = "dpkg --install quoin_*.deb", "dpkg --remove quoin"

        def process() -> str:
            return machine.must("systemctl show -p MainPID --value quoin-kvnode").strip()

        def set_policy(status: int) -> None:
            policy = machine.root / "usr/sbin/policy-rc.d"
            policy.write_text(f"#!/bin/sh\nexit {status}\n")
            policy.chmod(0o755)

        # The exit status of the policy, a command, and whether the node's process must change.
        for status, command, changes in (
            (101, install, False), (0, install, True), (101, remove, False), (101, install, False),
            (0, remove, True), (101, install, False), (0, f"{remove} && {install}", True),
        ):  # fmt: skip
            set_policy(status)
            before = process()
            machine.must(command)
            if command == remove and not changes:
                machine.must("sleep 12")  # Longer than the unit's WatchdogSec.
            if (process() != before) != changes:
                raise Failed(f"{command} has ignored the policy's exit status {status}")
