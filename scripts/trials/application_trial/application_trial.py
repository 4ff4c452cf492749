"""Run by scripts/trials/etcd-applications, whose help describes it."""

import argparse
import contextlib
import email.utils
import http.client
import json
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from etcd_applications import APPLICATIONS, VIP, Application, as_root
from testbed.cluster import Node, QuoinCluster
from testbed.http_client import HTTPClient

_STEP_HOURS = 2
# An application that has not recovered by then counts as needing a restart.
_RECOVERY_SECONDS = 30
_START_SECONDS = 120


class WallClock:
    """The nodes' wall clock. Their monotonic clock, which times elections and leases, is real."""

    def __init__(self, cluster: QuoinCluster) -> None:
        self._cluster, self._file, self.hours = cluster, cluster.directory / "clock", 0
        self._write()
        library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
        for node in cluster.nodes:
            # libfaketime hides the arguments of the first program that loads it from Swift.
            node.command.insert(0, "env")
            node.environment |= {
                # jemalloc deadlocks with libfaketime, so the allocator of libc must come first.
                "LD_PRELOAD": f"{library}:libc.so.6:libstdc++.so.6",
                "FAKETIME_TIMESTAMP_FILE": str(self._file),
                "FAKETIME_CACHE_DURATION": "1",
                "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                "FAKETIME_DONT_RESET": "1",
            }

    def advance(self, hours: int) -> None:
        """Returns once every node shows the new time."""
        self.hours += hours
        self._write()
        self._cluster.wait_until(
            f"the clocks to be {self.hours} hours ahead",
            lambda: all(self._hours_ahead(node) == self.hours for node in self._cluster.nodes),
        )

    def _write(self) -> None:
        (new := self._file.with_suffix(".new")).write_text(f"+{self.hours * 3600}\n")
        new.replace(self._file)

    def _hours_ahead(self, node: Node) -> int:
        tls = self._cluster.tls
        connection = http.client.HTTPSConnection(node.host, node.port, timeout=5, context=tls)
        with contextlib.closing(connection):
            connection.request("GET", "/livez")
            date = email.utils.parsedate_to_datetime(connection.getresponse().headers["Date"])
        return round((date.timestamp() - time.time()) / 3600)


class Trial:
    """An application that fails is restarted for the next phase, so that each phase is judged."""

    def __init__(self, cluster: QuoinCluster, clock: WallClock, applications: list[Application]):
        self._cluster, self._clock, self._applications = cluster, clock, applications
        self._step = 0
        self.failures: list[str] = []

    def run(self, days: int) -> None:
        phases: dict[str, Callable[[], Iterator[str]]] = {
            "a leader move": self._move,
            "a kill": self._kill,
            "a grant": self._grant,
            f"{days} days": lambda: self._pass_time(days),
            "a restart of every node": self._restart,
        }
        for name, phase in phases.items():
            self._start_stopped_applications()
            # The longest time until a request succeeded, for those that have not failed.
            longest = dict.fromkeys(self._applications, 0.0)
            # A phase yields wherever the applications must work.
            for moment in phase():
                for application in list(longest):
                    began = time.monotonic()
                    if error := self._check(application, _RECOVERY_SECONDS):
                        del longest[application]
                        self._fail(application, moment, error)
                    else:
                        longest[application] = max(longest[application], time.monotonic() - began)
            passed = [f"{each.name} ({seconds:.1f} s)" for each, seconds in longest.items()]
            print(f"{name}: passed by {', '.join(passed) or 'none'}")

    def _start_stopped_applications(self) -> None:
        stopped = [each for each in self._applications if not each.process.is_running]
        for application in stopped:
            application.process.start()
        for application in stopped:
            if error := self._check(application, _START_SECONDS):
                log = application.process.log_tail()
                sys.exit(f"error: {application.name} does not start: {error}\n{log}")

    def _check(self, application: Application, seconds: float) -> str | None:
        """Returns the last error, if no request succeeds in time."""
        self._step += 1
        application.prepare(self._step)
        deadline, error = time.monotonic() + seconds, ""
        while time.monotonic() < deadline:
            self._cluster.check_alive()
            if not application.process.is_running:
                return "it has exited"
            try:
                application.request(self._step)
                return None
            except OSError as failure:
                error = str(failure)
            time.sleep(0.1)
        return error

    def _fail(self, application: Application, moment: str, error: str) -> None:
        self.failures.append(f"{application.name} needs a restart {moment}")
        print(f"FAILED: {self.failures[-1]}: {error}\n{application.process.log_tail()}")
        application.process.kill()

    def _move(self) -> Iterator[str]:
        as_root(self._cluster, "POST", "/v1/cluster/leader/transfer")
        yield "after a leader move"

    def _kill(self) -> Iterator[str]:
        leader = self._cluster.leader_node()
        leader.kill()
        yield "while the killed leader is down"
        self._cluster.start_nodes(leader)
        yield "after the killed leader has returned"

    def _grant(self) -> Iterator[str]:
        for application in self._applications:
            application.permit("read", "shared/")
        # A linearizable read: no node may still accept a token because it lags.
        for node in self._cluster.nodes:
            self._cluster.wait_for(node.number, "GET", "/v1/roles")
        yield "after its role has gained a permission"

    def _pass_time(self, days: int) -> Iterator[str]:
        login = json.dumps({"name": "root", "password": self._cluster.root_password})
        unused = json.loads(self._call_etcd("auth/authenticate", login, None)[1])["token"]
        if self._call_etcd("kv/range", '{"key":"AA=="}', unused)[0] != 200:
            self.failures.append("a new token is rejected")
        for _ in range(days * 24 // _STEP_HOURS):
            self._clock.advance(_STEP_HOURS)
            yield f"after {self._clock.hours} hours"
        # The control: the simulated time is the one by which tokens expire.
        if self._call_etcd("kv/range", '{"key":"AA=="}', unused)[0] != 401:
            self.failures.append(f"a token that was unused for {days} days is not rejected")

    def _call_etcd(self, method: str, body: str, token: str | None) -> tuple[int, bytes]:
        node = self._cluster.leader_node()
        authorization = (lambda _: token) if token else None
        with HTTPClient(node.host, node.port, 30, self._cluster.tls, authorization) as client:
            return client.request("POST", f"/v3/{method}", body)

    def _restart(self) -> Iterator[str]:
        """No node is left that remembers in memory when a token was last used."""
        self._cluster.kill(*(node.number for node in self._cluster.nodes))
        self._cluster.start_nodes(*self._cluster.nodes)
        yield "after every node was killed and started"


def main() -> None:
    parser = argparse.ArgumentParser(prog="etcd-applications")
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--days", type=int, default=7)
    parser.add_argument("--only", type=lambda names: names.split(","))
    options = parser.parse_args()
    kinds = {kind.name: kind for kind in APPLICATIONS}
    names = options.only or list(kinds)
    if options.days < 1 or set(names) - set(kinds):
        parser.error(f"--days must be at least 1, and --only must name some of {', '.join(kinds)}")

    cluster = QuoinCluster(options.programs.resolve(), vip=VIP, tls=True)
    clock = WallClock(cluster)
    with cluster, contextlib.ExitStack() as processes:
        cluster.enable_authentication()
        applications = [kinds[name](cluster) for name in names]
        for application in applications:
            processes.callback(application.process.kill)
        trial = Trial(cluster, clock, applications)
        trial.run(options.days)
    if trial.failures:
        sys.exit("\n".join(f"error: {failure}" for failure in trial.failures))
    print("no application needed a restart")


if __name__ == "__main__":
    main()
