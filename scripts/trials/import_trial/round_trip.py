"""Moves a live etcd to Quoin and back, by the steps of the guide."""

import contextlib
import json
import re
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from pathlib import Path

from copy_command import Copy, copying, require
from json_gateway import HOST, Message, encode, key_of
from lease_workload import repeating
from testbed.cluster import Cluster, EtcdCluster, QuoinCluster
from testbed.http_client import HTTPClient
from testbed.transcript import Page

_GUIDE = Path(__file__).parents[3] / "docs/guides/MIGRATING.md"
_ROOT_PASSWORD = "root-password"
_LOCK = b"app/lock"
# The lock's queue, by lease. It is not in the order of the keys.
_QUEUE = (0x50, 0x90, 0x10, 0x70, 0x30, 0x80, 0x20)
_SERVICES = range(1000, 1200)
_TTL = 600
_TIMEOUT = 120


class Session:
    """A user of either cluster's JSON gateway."""

    def __init__(self, cluster: Cluster, user: str = "", password: str = "") -> None:
        self._port, self._token = cluster.nodes[0].port, ""
        self._login = {"name": user, "password": password} if user else None

    def try_call(self, path: str, request: Message) -> Message:
        if self._login and not self._token:
            self._token = self._send("auth/authenticate", self._login).get("token", "")
            require(self._token, f"{self._login['name']} cannot log in on port {self._port}")
        return self._send(path, request)

    def call(self, path: str, request: Message) -> Message:
        response = self.try_call(path, request)
        if response.get("code") == 16:
            # A change of users can end a token.
            self._token = ""
            response = self.try_call(path, request)
        require("code" not in response, f"{path} on port {self._port}: {response}")
        return response

    def _send(self, path: str, request: Message) -> Message:
        authorization = (lambda _: self._token) if self._token else None
        with HTTPClient(HOST, self._port, _TIMEOUT, None, authorization) as client:
            response: Message = json.loads(
                client.request("POST", f"/v3/{path}", json.dumps(request))[1]
            )
        return response

    def keys(self) -> dict[bytes, Message]:
        found: dict[bytes, Message] = {}
        start = b"\0"
        while True:
            request = {"key": encode(start), "range_end": encode(b"\0"), "limit": 10_000}
            page = self.call("kv/range", request)
            found |= {key_of(item): item for item in page.get("kvs", [])}
            if not page.get("more"):
                return found
            start = key_of(page["kvs"][-1]) + b"\0"

    def leases(self) -> dict[str, str]:
        listed = self.call("kv/lease/leases", {}).get("leases", [])
        return {one["ID"]: self.call("kv/lease/timetolive", one)["grantedTTL"] for one in listed}

    def add_account(self, name: str, prefix: bytes) -> None:
        """A user whose password is its name, and a role of that name."""
        end = prefix[:-1] + bytes([prefix[-1] + 1])
        permission = {"permType": "READWRITE", "key": encode(prefix), "range_end": encode(end)}
        self.call("auth/role/add", {"name": name})
        self.call("auth/role/grant", {"name": name, "perm": permission})
        self.call("auth/user/add", {"name": name, "password": name})
        self.call("auth/user/grant", {"user": name, "role": name})


class Application:
    """Writes without a break, and renews its leases. It stops only for a switch."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.running = threading.Lock()
        self.leases: list[int] = []
        self.writes = 0
        self._revision = 0
        self._renewals = 0

    def write(self) -> None:
        number = str(self.writes).encode()
        puts = [
            {"request_put": {"key": encode(key), "value": encode(number)}}
            for key in (b"app/log/" + number, b"app/last")
        ]
        revision = int(self.session.call("kv/txn", {"success": puts})["header"]["revision"])
        require(revision > self._revision, f"revision {revision} follows {self._revision}")
        self._revision = revision
        self.writes += 1

    def step(self) -> None:
        with self.running:
            self.write()
            lease = self.leases[self._renewals % len(self.leases)]
            self._renewals += 1
            result = self.session.call("lease/keepalive", {"ID": lease})["result"]
            require(result.get("TTL"), f"lease {lease} has expired")

    def hold(self, key: bytes, lease: int) -> None:
        with self.running:
            self.session.call("lease/grant", {"ID": lease, "TTL": _TTL})
            self.session.call("kv/put", {"key": encode(key), "lease": lease})
            self.leases.append(lease)

    def enqueue(self, *leases: int) -> None:
        for lease in leases:
            self.hold(_LOCK + b"/%x" % lease, lease)


def as_root(cluster: Cluster) -> Session:
    return Session(cluster, "root", _ROOT_PASSWORD)


def enable_authentication(cluster: Cluster) -> None:
    anyone = Session(cluster)
    anyone.call("auth/user/add", {"name": "root", "password": _ROOT_PASSWORD})
    anyone.call("auth/user/grant", {"user": "root", "role": "root"})
    anyone.call("auth/enable", {})


def switch(run: Copy, application: Application, old: Cluster, new: Cluster) -> float:
    """Returns for how many seconds the application was paused."""
    with application.running:
        start = time.monotonic()
        run.process.send_signal(signal.SIGINT)
        run.finish()
        application.session = Session(new, "app", "app")
        application.write()
        pause = time.monotonic() - start
        writes = application.writes
    # The application goes on, and changes only these keys.
    before, after = as_root(old).keys(), as_root(new).keys()
    expected = {b"app/log/%d" % number for number in range(writes)}
    require(expected <= after.keys(), f"lost writes: {sorted(expected - after.keys())[:3]}")
    extra = [key for key in after.keys() - before.keys() if not key.startswith(b"app/log/")]
    require(not extra, f"only {new.name} has {extra[:3]}")
    for key, item in before.items():
        copy = after.get(key, {})
        same = all(copy.get(field) == item.get(field) for field in ("key", "value", "lease"))
        require(same or key == b"app/last", f"{item} became {copy}")
        for field in "create_revision", "mod_revision":
            require(int(copy[field]) >= int(item[field]), f"{field} went down: {item}, {copy}")
    leases = as_root(new).leases()
    require(leases == {str(lease): str(_TTL) for lease in application.leases}, f"leases: {leases}")
    denied = Session(new, "app", "app").try_call("kv/put", {"key": encode(b"data/0")})
    require(denied.get("code") == 7, f"app may write outside its role: {denied}")
    return pause


def raise_revision(etcd: EtcdCluster, programs: Path, bump: str) -> None:
    node, file = etcd.nodes[0], etcd.directory / "etcd.db"
    save = [f"--endpoints={HOST}:{node.port}", f"--user=root:{_ROOT_PASSWORD}", "snapshot", "save"]
    subprocess.run([programs / "etcdctl", *save, file], check=True, capture_output=True)
    etcd.stop()
    shutil.rmtree(node.directory)
    peer = etcd.peer_url(1)
    restore = [
        "snapshot", "restore", str(file), f"--bump-revision={bump}", "--mark-compacted",
        f"--data-dir={node.directory}", "--name=n1", f"--initial-cluster=n1={peer}",
        f"--initial-advertise-peer-urls={peer}",
    ]  # fmt: skip
    subprocess.run([programs / "etcdutl", *restore], check=True, capture_output=True)
    etcd.start_nodes(node)


def check_lock(etcd: EtcdCluster) -> None:
    """Every client asks for the lock again, as it would after a restart."""
    session = Session(etcd, "app", "app")
    session.call("kv/range", {"key": encode(_LOCK)})
    pool = ThreadPoolExecutor(len(_QUEUE))
    waiting = {
        pool.submit(session.call, "lock/lock", {"name": encode(_LOCK), "lease": lease}): lease
        for lease in reversed(_QUEUE)
    }
    # After a failure, the remaining calls end when etcd is killed.
    pool.shutdown(wait=False)
    for lease in _QUEUE:
        wait(waiting, _TIMEOUT, FIRST_COMPLETED)
        # A second holder would appear in this time.
        holders, _ = wait(waiting, 0.2)
        found = [waiting.pop(holder) for holder in holders]
        require(found == [lease], f"the lock went to {found}, expected {lease}")
        session.call("lock/unlock", {"key": holders.pop().result()["key"]})


def populate(etcd: EtcdCluster, keys: int) -> Application:
    enable_authentication(etcd)
    root = as_root(etcd)
    root.add_account("app", b"app/")
    for first in range(0, keys, 125):
        puts = [
            {"request_put": {"key": encode(b"data/%d" % n), "value": encode(b"%100d" % n)}}
            for n in range(first, min(first + 125, keys))
        ]
        root.call("kv/txn", {"success": puts})
    application = Application(Session(etcd, "app", "app"))
    for lease in _SERVICES:
        application.hold(b"app/services/%d" % lease, lease)
    application.enqueue(*_QUEUE[:3])
    return application


def round_trip(program: Path, programs: Path, keys: int, limit: float, reuses_etcd: bool) -> None:
    target = "the old" if reuses_etcd else "a new"
    print(f"round trip of {keys:,} keys, back to {target} etcd: ", end="", flush=True)
    kvctl, examples = programs / "kvctl", Page(_GUIDE).examples
    with contextlib.ExitStack() as stack, contextlib.ExitStack() as writer:
        etcd = stack.enter_context(EtcdCluster(program, size=1, ports=26000))
        quoin = stack.enter_context(QuoinCluster(programs, ports=26011))
        quoin.wait_for(1, "POST", "/v3/lease/leases", "{}")
        enable_authentication(quoin)
        application = populate(etcd, keys)
        writer.enter_context(repeating(application.step, pause=0.01))
        endpoints = ",".join(f"{HOST}:{node.port}" for node in quoin.nodes)
        logins = [f"--{option}=root:{_ROOT_PASSWORD}" for option in ("user", "etcd-user")]
        options = [f"--endpoints={endpoints}", *logins, "--follow"]

        with copying(kvctl, "import", f"--from-etcd={HOST}:26000", *options) as run:
            run.wait_until(lambda: "new password" in run.output)
            as_root(quoin).call("auth/user/changepw", {"name": "app", "password": "app"})
            application.enqueue(_QUEUE[3])
            # The backlog of the initial copy is not part of the pause.
            wait_for_copy(run, application, quoin)
            pauses = [switch(run, application, etcd, quoin)]
            examples[0].run(lambda _: (0, run.output))

        application.enqueue(_QUEUE[4])
        as_root(quoin).add_account("jobs", b"jobs/")
        for path, key in ("kv/deleterange", b"data/0"), ("kv/put", b"data/1"):
            as_root(quoin).call(path, {"key": encode(key)})
        if not reuses_etcd:
            etcd.remove()
            etcd = stack.enter_context(EtcdCluster(program, etcd.directory, size=1, ports=26000))
            enable_authentication(etcd)
        export = ["export", f"--to-etcd={HOST}:26000", *options, *["--prune"] * reuses_etcd]
        with copying(kvctl, *export) as run:
            examples[1].run(lambda _: (run.status(), run.output))
            raise_revision(etcd, program.parent, re.findall(r"bump-revision (\d+)", run.output)[0])

        with copying(kvctl, *export) as run:
            run.wait_until(lambda: "new password" in run.output)
            for user in ["jobs"] if reuses_etcd else ["app", "jobs"]:
                as_root(etcd).call("auth/user/changepw", {"name": user, "password": user})
            application.enqueue(*_QUEUE[5:])
            wait_for_copy(run, application, etcd)
            pauses.append(switch(run, application, quoin, etcd))
            if not reuses_etcd:
                examples[2].run(lambda _: (0, run.output))
        Session(etcd, "jobs", "jobs").call("kv/put", {"key": encode(b"jobs/1")})
        check_lock(etcd)
    print(f"{application.writes:,} writes; paused for {pauses[0]:.1f} s and {pauses[1]:.1f} s")
    require(max(pauses) < limit, f"a switch took more than {limit:g} s")


def wait_for_copy(run: Copy, application: Application, destination: Cluster) -> None:
    root, request = as_root(destination), {"key": encode(b"app/log/%d" % application.writes)}
    run.wait_until(lambda: root.call("kv/range", request).get("kvs"))
