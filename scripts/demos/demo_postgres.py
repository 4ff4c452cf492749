"""The part of scripts/demos/postgres that runs PostgreSQL in the lab, kills, and counts."""

import json
import os
import pwd
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

from demo_lab import HOSTS, Lab, inside
from postgres_clients import Observer, Session, Writer, double_primaries

ADDRESS = "10.77.0.150"
PROGRAMS = "/usr/lib/postgresql/15/bin"
# How long a member may lag in Patroni's loop before the demonstration gives up on it.
PATIENCE = 60.0
# For so long Patroni has to show that it does not mind a failover of Quoin: three of its loops.
CALM = 6.0

Found = TypeVar("Found")


def host_of(number: int) -> str:
    """Where PostgreSQL, Patroni and a node of Quoin are."""
    return f"10.77.0.1{number}"


def settings(number: int, folder: Path) -> dict[str, Any]:
    """Patroni's configuration; JSON is YAML, too."""
    host = host_of(number)
    return {
        "scope": "shop",
        "name": f"h{number}",
        "restapi": {"listen": "0.0.0.0:8008", "connect_address": f"{host}:8008"},
        "etcd3": {"hosts": [f"{host_of(n)}:7379" for n in HOSTS]},
        "bootstrap": {
            "dcs": {
                "ttl": 20,
                "loop_wait": 2,
                "retry_timeout": 5,
                "primary_start_timeout": 0,
                "synchronous_mode": True,
                "postgresql": {"use_pg_rewind": True, "parameters": {"shared_buffers": "16MB"}},
            },
            "initdb": [{"encoding": "UTF8"}, {"locale": "C"}, "data-checksums"],
        },
        "postgresql": {
            "listen": "0.0.0.0:5432",
            "connect_address": f"{host}:5432",
            "data_dir": str(folder / f"h{number}"),
            "bin_dir": PROGRAMS,
            "pgpass": str(folder / f"h{number}.pgpass"),
            "pg_hba": [
                "host all all 127.0.0.1/32 trust",
                "host all all 10.77.0.0/24 trust",
                "host replication all 127.0.0.1/32 trust",
                "host replication all 10.77.0.0/24 trust",
            ],
            "authentication": {
                "superuser": {"username": "postgres"},
                "replication": {"username": "replicator"},
            },
            "parameters": {"unix_socket_directories": ""},
        },
    }


class Databases(Lab):
    """Three PostgreSQL servers, each with its Patroni."""

    def start_patroni(self, number: int) -> None:
        """Starts Patroni, which starts PostgreSQL, as the user that Debian made for them."""
        file = self.folder / f"h{number}.yaml"
        file.write_text(json.dumps(settings(number, self.folder)))
        user = ("setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups")
        with (self.folder / f"h{number}.log").open("ab") as log:
            self.running[f"patroni {number}"] = subprocess.Popen(
                inside(f"h{number}", *user, "patroni", str(file)), stdout=log, stderr=log
            )

    def kill_postgres(self, number: int) -> None:
        """kill -9 for the server; its own processes end when they notice."""
        pid = self.folder / f"h{number}" / "postmaster.pid"
        try:
            os.kill(int(pid.read_text().split()[0]), signal.SIGKILL)
        except (FileNotFoundError, ProcessLookupError):
            return

    def members(self) -> list[dict[str, Any]]:
        """What Patroni says of its members; nothing while it does not answer."""
        for number in HOSTS:
            try:
                where = f"http://{host_of(number)}:8008/cluster"
                with urllib.request.urlopen(where, timeout=2) as answer:
                    return list(json.load(answer)["members"])
            except (OSError, ValueError, KeyError):
                continue
        return []

    def primary(self) -> int:
        """Waits until there is a primary, and two replicas follow it, one of them synchronously."""

        def look() -> int | None:
            members = self.members()
            leaders = [one for one in members if one["role"] == "leader"]
            if len(members) != len(HOSTS) or len(leaders) != 1:
                return None
            timeline = leaders[0].get("timeline")
            is_ready = all(
                one["state"] in ("running", "streaming") and one.get("timeline") == timeline
                for one in members
            )
            has_standby = any(one["role"] == "sync_standby" for one in members)
            return int(leaders[0]["name"][1:]) if is_ready and has_standby else None

        return wait_for("a primary with two replicas", look)

    def stop(self) -> None:
        """Ends Patroni before PostgreSQL, which it would start again."""
        super().stop()
        for number in HOSTS:
            self.kill_postgres(number)

    def demotions(self) -> int:
        """How often Patroni says that it demoted a primary."""
        return sum(
            (self.folder / f"h{number}.log").read_text(errors="replace").count("emoting self")
            for number in HOSTS
        )

    def tell_logs(self) -> None:
        """The last words of each Patroni, for whoever asks what went wrong."""
        for number in HOSTS:
            log = self.folder / f"h{number}.log"
            for line in log.read_text(errors="replace").splitlines()[-8:] if log.exists() else ():
                print(f"h{number}  {line}", file=sys.stderr)


def wait_for(what: str, look: Callable[[], Found | None]) -> Found:
    """Asks until there is an answer."""
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        found = look()
        if found is not None:
            return found
        time.sleep(0.1)
    raise SystemExit(f"waited {PATIENCE:.0f} s in vain for {what}")


class Story:
    """The rounds, and what they showed."""

    def __init__(self, lab: Databases, faultlab: str) -> None:
        self.lab = lab
        self.faultlab = faultlab
        self.writer = Writer(ADDRESS)
        self.observers = [Observer(host_of(n)) for n in HOSTS]
        self.needless = 0

    def begin(self) -> None:
        """Makes the database cluster, its address and its table, and lets the clients begin."""
        lab = self.lab
        for number in HOSTS:
            lab.start_patroni(number)
        check = ("--policy", "follow", "--check", "http://127.0.0.1:8008/primary")
        lab.control("address", "add", ADDRESS, "--name", "db", *check, "--interval", "200ms")
        print(f"h{lab.primary()} is the primary; clients find it at {ADDRESS}", flush=True)
        lab.holder(ADDRESS)
        session = Session(ADDRESS)
        if session.ask("CREATE TABLE written (number int PRIMARY KEY); SELECT 1") is None:
            raise SystemExit(f"PostgreSQL does not answer at {ADDRESS}")
        session.end()
        for client in (self.writer, *self.observers):
            client.start()
        self.until_written()

    def until_written(self) -> None:
        """Waits until the writer goes on."""
        before = len(self.writer.acknowledged)
        wait_for("a commit", lambda: len(self.writer.acknowledged) > before or None)

    def kill_primary(self, is_host: bool) -> None:
        """Kills PostgreSQL's primary, or all of PostgreSQL on its host: then its lease must end."""
        old = self.lab.primary()
        self.writer.longest_silence()
        if is_host:
            self.lab.kill(f"patroni {old}")
        self.lab.kill_postgres(old)
        time.sleep(0.5)
        self.until_written()
        silence = self.writer.longest_silence()
        if is_host:
            self.lab.start_patroni(old)
        what = "PostgreSQL and Patroni" if is_host else "PostgreSQL"
        self.tell(f"{what} killed on h{old}", f"h{self.lab.primary()} is the primary", silence)

    def kill_leader(self) -> None:
        """Kills the leader of Quoin, and starts it again; the primary must stay."""
        primary = self.lab.primary()
        demotions = self.lab.demotions()
        leader = int(json.loads(self.lab.control("leader", "-o", "json"))["leader"])
        self.writer.longest_silence()
        self.lab.kill_node(leader)
        restart = (self.faultlab, "lab", "restart", f"h{leader}", "--data", str(self.lab.data))
        subprocess.run(restart, check=True, capture_output=True)
        time.sleep(CALM)
        self.until_written()
        silence = self.writer.longest_silence()
        now = self.lab.primary()
        is_calm = now == primary and self.lab.demotions() == demotions
        self.needless += not is_calm
        outcome = f"h{now} stays the primary" if is_calm else f"h{primary} WAS DEMOTED"
        self.tell(f"Quoin's leader killed on h{leader}", outcome, silence)

    def tell(self, what: str, outcome: str, silence: float) -> None:
        """One line for what was killed."""
        print(f"{what:36} {outcome:24} {silence * 1000:6.0f} ms without a commit", flush=True)

    def end(self) -> bool:
        """Counts; whether all is well."""
        for client in (self.writer, *self.observers):
            client.is_over = True
        for client in (self.writer, *self.observers):
            client.join()
        lost = self.writer.lost()
        double = double_primaries(self.observers)
        print(f"{len(self.writer.acknowledged)} acknowledged commits, {lost} of them lost")
        print(f"{len(double)} times two primaries {'; '.join(double)}".rstrip())
        print(f"{self.needless} demotions because of a failover of Quoin")
        return not (lost or double or self.needless)


def main() -> None:
    """`demo_postgres.py KVCTL FAULTLAB LAB ROUNDS`, in the clients' network."""
    kvctl, faultlab, data, rounds = sys.argv[1:]
    with tempfile.TemporaryDirectory(prefix="demo-postgres-") as name:
        folder = Path(name)
        user = pwd.getpwnam("postgres")
        os.chown(folder, user.pw_uid, user.pw_gid)
        lab = Databases(kvctl, Path(data), folder)
        story = Story(lab, faultlab)
        try:
            story.begin()
            for number in range(int(rounds)):
                story.kill_primary(is_host=number % 2 == 1)
                story.kill_leader()
            is_well = story.end()
        except (SystemExit, subprocess.CalledProcessError):
            lab.tell_logs()
            raise
        finally:
            for client in (story.writer, *story.observers):
                client.is_over = True
            lab.stop()
    sys.exit(0 if is_well else 1)


if __name__ == "__main__":
    main()
