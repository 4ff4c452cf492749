"""What the benchmarks need from a cluster of either system, in addition to the launcher."""

import os
import pathlib
from abc import abstractmethod

import accounts
import testbed.cluster
from testbed.cluster import Node
from testbed.http_client import HTTPClient

_LOGIN_SECONDS = 10


class Cluster(testbed.cluster.Cluster):
    """Precedes a system's launcher among the base classes."""

    # What precedes the token in an Authorization header.
    token_prefix = ""
    # The number of keys that were loaded under each prefix.
    loaded: dict[str, int]
    tokens: dict[str, str]

    def __init__(self, program, directory, size, ports, settings=None, **options):
        # The page states the settings, so none may come from the caller's shell.
        inherited = {k: v for k, v in os.environ.items() if not k.startswith(("QUOIN_", "ETCD_"))}
        super().__init__(
            program, pathlib.Path(directory) / self.name, size, ports=ports + 1,
            environment=inherited | (settings or {}), **options,
        )  # fmt: skip
        self.size = size
        self.loaded, self.tokens = {}, {}

    # What a system must say of itself.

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

    def use_tls(self, ca_file):
        super().use_tls(ca_file)
        self.tls.set_ecdh_curve("X25519")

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

    def root_client(self, node: Node, timeout: float) -> HTTPClient:
        return self.connect(node.host, node.port, timeout, accounts.ROOT)

    def settled_term(self) -> int:
        """The term once any election in progress has ended."""
        self.await_leader()
        return max(self.term_at(node.number) for node in self.nodes)

    def start(self):
        super().start()
        self.await_leader()
        if self.tls:
            with self.connect(*self.serving_address(), _LOGIN_SECONDS) as client:
                accounts.enable(client)
                users = (accounts.ROOT, accounts.USER)
                self.tokens = {user: accounts.log_in(client, user) for user in users}

    def await_leader(self):
        """Returns once a write was accepted where the load will go."""
        self.wait_until("a leader that accepts writes", self._accepts)

    def _accepts(self):
        if self.leader() is None:
            return False
        with self.connect(*self.serving_address(), timeout=1) as client:
            return self.put(client, "started", "yes")

    def revision(self):
        """How many writes the leader's store has applied."""
        return self.revision_at(self.leader())

    def cpu_seconds(self):
        return sum(node.cpu_seconds() for node in self.nodes if node.is_running)

    def memory(self):
        """Of every node: resident bytes, and those that no file backs."""
        return [(node.memory(), node.memory("RssAnon")) for node in self.nodes if node.is_running]

    def ask(self, number, method, target, body=None):
        """One request to one node: the body of its answer if that is 200, or None."""
        try:
            return self.send(number, method, target, body, 5)
        except OSError:
            return None
