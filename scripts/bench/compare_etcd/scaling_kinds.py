"""The kinds of state and waiting request that scripts/bench/scaling measures.

Each is a generator that yields after its setup, after creating its items, and after removing them.
"""

import contextlib
import pathlib
import select
from collections.abc import Callable, Generator
from dataclasses import dataclass, field
from typing import Any

import generator
from accounts import USER
from cluster import Cluster
from pipelined_connection import PipelinedConnection, Request


@dataclass
class Trial:
    """One kind at one count."""

    cluster: Cluster
    generator: pathlib.Path
    count: int
    cleanup: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)

    def connect(self) -> PipelinedConnection:
        """The first request completes the handshake and consumes the session tickets."""
        connection = PipelinedConnection(self.cluster)
        self.cleanup.callback(connection.close)
        connection.exchange([Request("GET", "/v1/kv/started")])
        return connection


Steps = Generator[None, None, None]
Kind = Callable[[Trial], Steps]


def _state(
    create: Callable[[int], Request], remove: Callable[[int, dict[str, Any]], Request] | None
) -> Kind:
    def steps(trial: Trial) -> Steps:
        connection = trial.connect()
        yield
        created = connection.exchange([create(number) for number in range(trial.count)])
        yield
        if remove:
            connection.exchange([remove(*item) for item in enumerate(created)])
            yield

    return steps


def _named(collection: str) -> Kind:
    return _state(
        lambda n: Request("POST", f"/v1/{collection}", {"name": f"n{n}"}),
        lambda n, _: Request("DELETE", f"/v1/{collection}/n{n}"),
    )


def _versions(trial: Trial) -> Steps:
    connection = trial.connect()
    yield
    connection.exchange([Request("PUT", "/v1/kv/versions", 1)] * trial.count)
    yield
    connection.exchange([Request("POST", "/v1/compact", {"revision": trial.cluster.revision()})])
    # Compacted versions are freed by later log entries, four for each put.
    connection.exchange([Request("PUT", "/v1/kv/other", 1)] * (trial.count // 4))
    yield


def _watches(workload: str) -> Kind:
    def steps(trial: Trial) -> Steps:
        flags: dict[str, object] = {"keys": trial.count}
        with generator.started(trial.generator, trial.cluster, workload, flags) as process:
            while True:
                generator.read_line(process)
                yield
                print(file=process.stdin, flush=True)

    return steps


def _waiting(request: Request, first: Request | None = None, streams: bool = False) -> Kind:
    """One request on each connection. Handshakes are not measured: they would hide the rest."""

    def steps(trial: Trial) -> Steps:
        trial.connect().exchange([first] if first else [])
        connections = [trial.connect() for _ in range(trial.count)]
        waiting = select.poll()
        yield
        for number, connection in enumerate(connections):
            connection.send(request)
            if streams:
                connection.receive()
                continue
            waiting.register(connection, select.POLLIN)
            if number % _BURST == 0:
                trial.cluster.ask(1, "PUT", "/v1/kv/pace", "")
        yield
        if ended := {descriptor for descriptor, _ in waiting.poll(0)}:
            response = next(c for c in connections if c.fileno() in ended).receive()
            raise RuntimeError(f"{len(ended)} requests did not wait: {response}")
        trial.cleanup.close()
        yield

    return steps


def _connections(trial: Trial) -> Steps:
    yield
    for _ in range(trial.count):
        trial.connect()
    yield
    trial.cleanup.close()
    yield


# A write after this many requests keeps the client below the limit of requests in flight.
_BURST = 100
_LOCK = Request("POST", "/v1/locks/lock", {"ttl": "60s", "wait": "10m"})
_ROLE = f"/v1/roles/{USER}"

# Each with its N, of which ten times stay within the node's limits.
KINDS: dict[str, tuple[int, Kind]] = {
    "keys": (3_000, _state(
        lambda n: Request("PUT", f"/v1/kv/k{n}", 1),
        lambda n, _: Request("DELETE", f"/v1/kv/k{n}"))),
    "versions": (3_000, _versions),
    "leases": (2_000, _state(
        lambda _: Request("POST", "/v1/leases", {"ttl": "1h"}),
        lambda _, lease: Request("DELETE", f"/v1/leases/{lease['lease']}"))),
    "users": (500, _named("users")),
    "roles": (99, _named("roles")),
    "permissions": (99, _state(
        lambda n: Request("POST", f"{_ROLE}/permit", {"prefix": f"p{n}/", "access": "readwrite"}),
        lambda n, _: Request("POST", f"{_ROLE}/forbid", {"prefix": f"p{n}/"}))),
    "sessions": (500, _state(
        lambda _: Request("POST", "/v1/websessions", {"user": "ann"}),
        lambda _, session: Request("DELETE", f"/v1/websessions/{session['id']}"))),
    # No request removes them: they expire.
    "idempotency-keys": (2_000, _state(
        lambda n: Request("PUT", "/v1/kv/once", 1, (f"Idempotency-Key: k{n}",)), None)),
    "key-watches": (1_000, _watches("key-watches")),
    "prefix-watches": (1_000, _watches("prefix-watches")),
    "range-watches": (1_000, _watches("range-watches")),
    "long-polls": (300, _waiting(Request("GET", "/v1/kv/absent?after=1&wait=60s"))),
    "min-index-waits": (90, _waiting(Request(
        "GET", "/v1/kv/started?consistency=stale&timeout_ms=60000",
        headers=("X-Min-Index: 1000000000",)))),
    "lock-waiters": (300, _waiting(_LOCK, first=_LOCK)),
    "observers": (300, _waiting(
        Request("GET", "/v1/elections/election/watch"),
        first=Request("POST", "/v1/elections/election", {"value": "a", "ttl": "10m"}),
        streams=True)),
    "connections": (300, _connections),
}  # fmt: skip
