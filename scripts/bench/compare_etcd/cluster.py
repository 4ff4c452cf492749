"""What the two systems have in common here: processes on this machine that are started, asked,
stopped and killed."""

import contextlib
import ctypes
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import time
from abc import ABC, abstractmethod

import accounts
from http_client import HTTPClient

START_SECONDS = 60
STOP_SECONDS = 20
_LOGIN_SECONDS = 10
_PR_SET_PDEATHSIG = 1


class Node:
    """One process. It dies with the driver, however the driver ends."""

    def __init__(self, number, command, directory, environment=None):
        self.number = number
        self.command = command
        self.directory = directory
        self.environment = environment
        self.process = None

    def start(self):
        libc = ctypes.CDLL(None)
        # The page states the settings, so none may come from the caller's shell.
        inherited = {k: v for k, v in os.environ.items() if not k.startswith(("QUOIN_", "ETCD_"))}
        with open(self.directory / "output.log", "ab") as output:
            self.process = subprocess.Popen(
                self.command,
                stdout=output,
                stderr=output,
                stdin=subprocess.DEVNULL,
                cwd=self.directory,
                env=inherited | (self.environment or {}),
                # One system call, prepared above: no lock is taken between fork and exec.
                preexec_fn=lambda: libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL),  # noqa: PLW1509
            )

    @property
    def runs(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process = None

    def stop(self):
        """SIGTERM, as an operator stops it; SIGKILL when that does not help."""
        if not self.runs:
            return
        self.process.terminate()
        try:
            self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.kill()

    def output(self):
        return (self.directory / "output.log").read_text(errors="replace")

    def last_words(self):
        return "\n".join(self.output().splitlines()[-5:])

    def cpu_seconds(self) -> float:
        """User and system time so far, including that of threads that have exited."""
        clock = ctypes.c_int()
        if ctypes.CDLL(None).clock_getcpuclockid(self.process.pid, ctypes.byref(clock)):
            raise ProcessLookupError(f"node {self.number} is not running")
        return time.clock_gettime(clock.value)

    def threads(self) -> list[pathlib.Path]:
        """Their directories in /proc, oldest first."""
        return list(pathlib.Path(f"/proc/{self.process.pid}/task").iterdir()) if self.runs else []

    def replica_thread(self) -> pathlib.Path | None:
        """In a release without I/O threads, the event loop. None for etcd."""
        for name in ("replica\n", "NIO-ELT-"):
            for thread in self.threads():
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    if (thread / "comm").read_text().startswith(name):
                        return thread
        return None

    def memory(self):
        """Resident bytes: all of them, and those that no file backs."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        fields = dict(line.split(":", 1) for line in status.splitlines() if ":" in line)
        return tuple(int(fields[name].split()[0]) << 10 for name in ("VmRSS", "RssAnon"))

    def peak_memory(self) -> int:
        """The most resident bytes so far; 0 when the process is not running."""
        if (process := self.process) is None:
            return 0
        try:
            status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
        except OSError:
            return 0
        found = re.search(r"^VmHWM:\s+(\d+)", status, re.MULTILINE)
        return int(found[1]) << 10 if found else 0


class Cluster(ABC):
    """Some nodes of one system, on data directories below `directory`."""

    name: str
    # What precedes the token in an Authorization header.
    token_prefix = ""
    # The CA certificate; None without TLS and authentication.
    authority: pathlib.Path | None = None
    tls: ssl.SSLContext | None = None

    def __init__(self, directory: pathlib.Path, size: int) -> None:
        self.directory = pathlib.Path(directory) / self.name
        self.size = size
        self.nodes: list[Node] = []
        # The number of keys that were loaded under each prefix.
        self.loaded: dict[str, int] = {}
        self.tokens: dict[str, str] = {}
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir(parents=True)

    # What a system must say of itself.

    @abstractmethod
    def client_port(self, number):
        """Where node `number`, counted from 1, answers clients."""

    @abstractmethod
    def leader(self):
        """The leader's number, or None while there is none."""

    @abstractmethod
    def serving_address(self):
        """Host and port that the load goes to: always those of the leader."""

    @abstractmethod
    def addresses_without(self, number):
        """Where a client may write when that node is dead, in the order it would try."""

    @abstractmethod
    def put(self, client, key, value):
        """Writes one key. True when it was accepted."""

    @abstractmethod
    def get(self, client, key):
        """Reads one key linearizably. None when there was no answer or no such key."""

    @abstractmethod
    def revision_at(self, number):
        """How many writes the store of that node has applied; None when it does not answer."""

    @abstractmethod
    def compact(self, number, revision):
        """Has that node forget the history before a revision. True when that was accepted."""

    @abstractmethod
    def addresses_given_up(self):
        """How often a leader has let go of the cluster's address so far; None without one."""

    @abstractmethod
    def count(self):
        """How many keys there are, read linearizably."""

    @abstractmethod
    def term_at(self, number: int) -> int:
        """The Raft term of that node; 0 when it does not respond."""

    @abstractmethod
    def empty(self, number: int) -> None:
        """Stops a node and deletes its data, so that it is refilled when it starts."""

    @abstractmethod
    def gauges(self, number: int) -> dict[str, float]:
        """Those of `retained` (bytes) and `loop_ms` (CPU time) that the node reports."""

    # What follows from that.

    def _use_tls(self, authority: pathlib.Path) -> None:
        self.authority = authority
        self.tls = ssl.create_default_context(cafile=authority)
        self.tls.set_ecdh_curve("X25519")

    def url(self, host: str, port: int) -> str:
        return f"{'https' if self.tls else 'http'}://{host}:{port}"

    def authorization(self, user: str) -> str:
        return self.token_prefix + self.tokens[user]

    def connect(
        self, host: str, port: int, timeout: float, user: str = accounts.USER
    ) -> HTTPClient:
        def authorization(renew: bool) -> str:
            if renew:
                with HTTPClient(host, port, _LOGIN_SECONDS, self.tls) as client:
                    self.tokens[user] = accounts.log_in(client, user)
            return self.authorization(user)

        return HTTPClient(host, port, timeout, self.tls, authorization if self.tokens else None)

    def leader_node(self) -> Node:
        deadline = time.monotonic() + START_SECONDS
        while (number := self.leader()) is None:
            if time.monotonic() > deadline:
                raise RuntimeError(f"{self.name} has no leader after {START_SECONDS} s")
            time.sleep(0.02)
        return self.nodes[number - 1]

    def settled_term(self) -> int:
        """The term once any election in progress has ended."""
        self.await_leader()
        return max(self.term_at(node.number) for node in self.nodes)

    def start(self):
        self._refuse_taken_ports()
        for node in self.nodes:
            node.start()
        self.await_leader()
        if self.tls:
            with self.connect(*self.serving_address(), _LOGIN_SECONDS) as client:
                accounts.enable(client)
                users = (accounts.ROOT, accounts.USER)
                self.tokens = {user: accounts.log_in(client, user) for user in users}

    def _refuse_taken_ports(self) -> None:
        """Another cluster at these ports would answer in the place of this one."""
        for node in self.nodes:
            port = self.client_port(node.number)
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", port)) == 0:
                    raise RuntimeError(
                        f"port {port} is taken: stop what listens there, or see --ports"
                    )

    def await_leader(self):
        """Returns once a write was accepted where the load will go."""
        deadline = time.monotonic() + START_SECONDS
        while time.monotonic() < deadline:
            self.check_alive()
            if self.leader() is not None and self._accepts():
                return
            time.sleep(0.02)
        raise RuntimeError(f"{self.name} has no leader after {START_SECONDS} s")

    def _accepts(self):
        try:
            with self.connect(*self.serving_address(), timeout=1) as client:
                return self.put(client, "started", "yes")
        except OSError:
            return False

    def check_alive(self):
        for node in self.nodes:
            if node.process is not None and not node.runs:
                raise RuntimeError(f"{self.name}, node {node.number} died:\n{node.last_words()}")

    def stop(self):
        for node in self.nodes:
            if node.runs:
                node.process.terminate()
        for node in self.nodes:
            node.stop()

    def remove(self):
        for node in self.nodes:
            if node.runs:
                node.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def revision(self):
        """How many writes the leader's store has applied."""
        return self.revision_at(self.leader())

    def cpu_seconds(self):
        return sum(node.cpu_seconds() for node in self.nodes if node.runs)

    def memory(self):
        """Of every node: resident bytes, and those that no file backs."""
        return [node.memory() for node in self.nodes if node.runs]

    def ask(self, number, method, target, body=None):
        """One request to one node: the body of its answer if that is 200, or None."""
        try:
            with self.connect("127.0.0.1", self.client_port(number), 5, accounts.ROOT) as client:
                status, answer = client.request(method, target, body)
                return answer if status == 200 else None
        except OSError:
            return None
