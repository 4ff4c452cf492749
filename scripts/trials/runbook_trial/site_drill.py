"""The drill of SECOND-SITE.md: switch, loss, promotion and return."""

import contextlib
import json
import re
import time
from collections.abc import Iterator, Sequence

from nspawn import Failed, Machine, wait_until
from runbook import PASSWORD, Runbook, expect, rejected
from site_link import SiteLink

_CLIENT = (
    f"kvctl --context 10.0.0.100 --user ann:{PASSWORD}"
    " --endpoints https://10.0.0.100,https://10.0.1.100"
)


class SiteDrill:
    def __init__(
        self, book: Runbook, first: Sequence[Machine], second: Sequence[Machine], laptop: Machine
    ) -> None:
        self._book, self._first, self._second, self._laptop = book, first, second, laptop
        self._link = SiteLink(round_trip=0.040)
        self._acknowledged: set[str] = set()

    def run(self) -> None:
        self._book.run("Add the site")
        self._wait_for_lag(self._first[0], below=1)
        with self._load("switch"):
            for text, leader in zip(self._book.steps("Switch sites as planned"), "41", strict=True):
                expect(text, f"leader is now n{leader}")
                self._wait_for(self._first[0], f"held by n{leader}")
                time.sleep(1)
        self._lose_first_site()
        self._fail_to_promote()
        self._promote()
        self._return()

    def _wait_for(self, machine: Machine, text: str) -> None:
        wait_until(f"'{text}' on {machine.name}", lambda: text in machine.run("kvctl status").text)

    def _wait_for_lag(self, machine: Machine, below: float) -> None:
        def is_current() -> bool:
            lags = re.findall(r"n\d ([\d.]+) s", machine.run("kvctl status").text)
            return len(lags) == 3 and all(float(lag) < below for lag in lags)

        wait_until("the learners to catch up", is_current)

    @contextlib.contextmanager
    def _load(self, name: str) -> Iterator[None]:
        """A restricted user writes through the VIPs; no write may fail or be lost."""
        writer = self._laptop.start(
            f"rm -f stop; for i in $(seq 20000); do [ -e stop ] && break; k=shop/{name}-$i;"
            f" {_CLIENT} --timeout 10s put $k x >/dev/null && echo $k; done"
        )
        yield
        self._laptop.must("touch stop")
        lines = writer.communicate()[0].splitlines()
        failures = [line for line in lines if not line.startswith("shop/")]
        print(f"{len(lines)} writes meanwhile", flush=True)
        if failures or len(lines) < 10:
            raise Failed(f"writes failed: {failures}")
        self._acknowledged.update(lines)
        self._check_writes()

    def _check_writes(self) -> None:
        keys = self._laptop.must(f"{_CLIENT} --timeout 20s ls shop/").split()
        if missing := self._acknowledged - set(keys):
            raise Failed(f"acknowledged writes are lost: {sorted(missing)}")

    def _lose_first_site(self) -> None:
        print("==> The first site is lost; node 4 has the latest log", flush=True)
        s4, s5, s6 = self._second
        rejected(s4, "kvctl site promote 4,5,6 --yes", "has a leader")
        for machine in (s5, s6):
            machine.must("systemctl stop quoin-kvnode")
        self._laptop.must(f"{_CLIENT} put shop/last x")
        self._acknowledged.add("shop/last")
        s4.must("kvctl get shop/last")
        self._link.is_up = False
        self._laptop.must(f"{_CLIENT} put shop/unreplicated x")

        def reports_lag() -> bool:
            status = s4.run("kvctl status").text
            return any(float(lag) > 3 for lag in re.findall(r"n4 ([\d.]+) s", status))

        wait_until("node 4 to report its lag", reports_lag)
        for machine in self._first:
            machine.cut_power()
        self._link.is_up = True
        rejected(s4, "kvctl site promote 4,5,6 --yes", "node 5 did not report")
        for machine in (s5, s6):
            machine.must("systemctl start quoin-kvnode")
        rejected(s4, "kvctl site promote 4,5 --yes", "node 6 is also running")
        rejected(s5, "kvctl site promote 4,5,6 --yes", "node 4 has the latest log", "10.0.1.4")
        rejected(s4, "kvctl site promote 4,5,6", "--yes")

    def _fail_to_promote(self) -> None:
        print("==> A promotion that leaves the node stopped says so", flush=True)
        s4, data = self._second[0], "/var/lib/quoin/n4"
        drop_in = "/run/systemd/system/quoin-kvnode.service.d"
        settings = f"[Service] Restart=no ExecStartPre=false 'ExecStopPost=-+mv -T {data} {data}~'"
        s4.must(f"set -f; mkdir -p {drop_in} && printf '%s\\n' {settings} >{drop_in}/broken.conf")
        s4.must("systemctl daemon-reload")
        rejected(s4, "kvctl site promote 4,5,6 --yes", "did not start again")
        s4.must(f"rm {drop_in}/broken.conf && mv {data}~ {data} && systemctl daemon-reload")
        s4.must("systemctl start quoin-kvnode")

    def _promote(self) -> None:
        s4, _, s6 = self._second
        steps = self._book.steps("Promote after a disaster", confirmation="2")
        expect(next(steps), "last write", "only voter in recovery epoch 2")
        rejected(s6, "kvctl site promote 4,5,6 --yes", "epoch 2")
        print("==> An independent promotion to the same epoch is rejected", flush=True)
        s6.must("systemctl stop quoin-kvnode")
        recover = "kvctl recover apply /var/lib/quoin/n6 --yes"
        rejected(s6, recover, "would split the cluster")
        s6.must(f"{recover} --ignore-running && systemctl start quoin-kvnode")
        # Not through the VIP, where node 4 answers.
        queries = [(node, f"kvctl status -o json --endpoints {node.address}") for node in (s4, s6)]
        wait_until("both to lead", lambda: all(n.run(line).status == 0 for n, line in queries))
        names = [json.loads(node.must(line))["cluster"] for node, line in queries]
        if names[0] != names[1]:
            raise Failed(f"the epochs were to be equal: {names}")
        add = "kvctl member add 6 --peer 10.0.1.6:7380 --client 10.0.1.6:7379"
        rejected(s4, add, "epoch 2 (ID")
        s6.must("mkdir /var/backups/discarded && mv /var/backups/quoin/* /var/backups/discarded")
        for _ in steps:
            pass
        self._wait_for(s4, "can lose 1 more")
        self._check_writes()
        rejected(self._laptop, f"{_CLIENT} get shop/unreplicated")

    def _return(self) -> None:
        s4, n1 = self._second[0], self._first[0]
        n1.boot()
        self._wait_for(n1, "it is in recovery epoch 2")
        rejected(n1, s4.must("kvctl member token --node 1").strip() + " --learner", "--reset")
        used = s4.must("kvctl member token --node 1").strip()[:-8] + "A" * 8
        rejected(n1, f"{used} --learner --reset", "token")
        n1.must("test -e /var/lib/quoin/n1/identity")
        for machine in self._first[1:]:
            machine.boot()
            # The laptop must not reach the old quorum.
            machine.must("systemctl stop quoin-kvnode")
        with self._load("return"):
            self._book.run("Bring the old site back")
            self._wait_for(n1, "held by n1")
        self._wait_for_lag(n1, below=1)
        expect(n1.must("kvctl wal dump /var/lib/quoin/old-n1-*"), "shop/unreplicated")
