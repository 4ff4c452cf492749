"""The tables: which figures are set against each other."""

import statistics
from collections.abc import Callable
from dataclasses import dataclass

from plan import ETCD, QUOIN

# A system, a measure and a figure.
Source = tuple[str, str, str]
Combine = Callable[[list[float]], float]


@dataclass(frozen=True)
class Row:
    """One line: `ours` divided by `base`, and by the baseline's value of the same figure."""

    title: str
    unit: str
    base: Source | None
    ours: Source
    # A median would hide a rare failure, so some rows take the sum or the maximum of the rounds.
    combine: Combine = statistics.median


def _both(
    title: str, unit: str, measure: str, figure: str = "rate", combine: Combine = statistics.median
) -> Row:
    return Row(title, unit, (ETCD, measure, figure), (QUOIN, measure, figure), combine)


def _rates(title: str, theirs: str, ours: str) -> Row:
    return Row(title, "/s", (ETCD, theirs, "rate"), (QUOIN, ours, "rate"))


def _itself(title: str, unit: str, figure: str, base: str, ours: str) -> Row:
    return Row(title, unit, (QUOIN, base, figure), (QUOIN, ours, figure))


def _kubernetes(title: str, unit: str, figure: str) -> Row:
    return _both(title, unit, "kubernetes", figure)


GO_CLIENT = (
    _both("put, 128 callers", "/s", "grpc-put"),
    _both("… spread over all three nodes", "/s", "grpc-put-spread"),
    _both("put, one caller", "/s", "grpc-put-1"),
    _both("linearizable get, 128 callers", "/s", "grpc-get"),
    _both("read-only transaction, 128 callers", "/s", "grpc-read-txn"),
    _both("compare-and-put of 10 KB, 64 callers, 3 watchers", "/s", "grpc-guarded"),
    _both("… missed events, total", "", "grpc-guarded", "missed", sum),
    _both("… duplicated events, total", "", "grpc-guarded", "duplicated", sum),
    _both("three clients page through 100,000 × 256 B", "keys/s", "grpc-pages"),
    _both("20,000 × 10 KB in pages of 500", "keys/s", "grpc-pods"),
    _both("three lists of 100 MB on one connection", "keys/s", "grpc-100mb"),
    _both("… slowest get on that connection", "ms", "grpc-100mb", "max"),
    _both("three clients list 150,000 × 10 KB, pages of 10,000", "keys/s", "grpc-150k"),
)

_OPERATIONS = {"put": "put", "get": "get", "guarded": "compare-and-put of 10 KB"}

CPU = tuple(
    row
    for name, title in _OPERATIONS.items()
    for row in (
        _both(f"{title}: all nodes", "µs", f"grpc-{name}", "nodes_us"),
        _both("… the leader", "µs", f"grpc-{name}", "leader_us"),
        _both("… its replica thread", "µs", f"grpc-{name}", "replica_us"),
    )
)

SATURATED = tuple(
    row
    for name in ("put", "get")
    for row in (
        _both(f"CPU time per {name}", "µs", f"saturated-{name}", "replica_us"),
        _both("… of the log thread", "µs", f"saturated-{name}", "log_us"),
        _both("… measured with a quarter of a core", "/s", f"saturated-{name}"),
        _both("… share of the time in which it had work", "%", f"saturated-{name}", "runnable"),
        _both("… projection for a whole core", "/s", f"saturated-{name}", "ceiling"),
    )
)

STORMS = (
    _both("clients that connect at once", "", "storm", "clients"),
    _both("… elections, total", "", "storm", "elections", sum),
    _both("… slowest write of an established client", "ms", "storm", "max"),
    _both("… the same, worst round", "ms", "storm", "max", max),
    _both("… its slowest write when all are reset at once", "ms", "storm", "reset_max"),
    _both("… its failed writes, total", "", "storm", "failed", sum),
    _both("… until all are served or time out", "s", "storm", "seconds"),
    _both("… timed out, worst round", "", "storm", "unserved", max),
    _both("clients at the VIP when the leader is killed", "", "storm-kill", "clients"),
    _both("… elections, worst round", "", "storm-kill", "elections", max),
    _both("… until all are served or time out", "s", "storm-kill", "seconds"),
    _both("… timed out, worst round", "", "storm-kill", "unserved", max),
    _both("watch connections at the VIP in a planned handover", "", "handover", "watches"),
    _both("… pause of the VIP", "ms", "handover", "pause"),
    _both("… failed writes, total", "", "handover", "failed", sum),
    _both("… failed transfers, total", "", "handover", "stayed", sum),
    _both("… watches that were reset instead of ended, total", "", "handover", "broken", sum),
)

KUBERNETES = (
    _kubernetes("objects of 10 KB", "", "objects"),
    _kubernetes("duration", "s", "seconds"),
    _both("elections", "", "kubernetes", "elections", sum),
    _both("failed calls", "", "kubernetes", "failed", sum),
    _both("missed watch events", "", "kubernetes", "missed", sum),
    _both("duplicated watch events", "", "kubernetes", "duplicated", sum),
    _kubernetes("write p50", "ms", "p50"),
    _kubernetes("write p99", "ms", "p99"),
    _kubernetes("slowest write", "ms", "max"),
    _kubernetes("longest event-loop iteration, CPU time", "ms", "loop_ms"),
    _kubernetes("peak RSS of the largest node", "MiB", "peak_rss"),
    _kubernetes("… peak retained keys and values", "MiB", "retained"),
    _kubernetes("slowest full list", "s", "list_seconds"),
    _kubernetes("snapshot", "s", "snapshot_seconds"),
    _kubernetes("refill of an empty node", "s", "refill_seconds"),
    _kubernetes("restart of all three to the first read", "s", "restart_seconds"),
    _kubernetes("keys expired with their leases", "", "expired"),
)

AGAINST_ETCD = (
    _both("JSON put, 64 connections", "/s", "put-64", "rate"),
    _both("… its p99", "ms", "put-64", "p99"),
    _both("JSON put, 256 connections", "/s", "put-256", "rate"),
    _both("… its p99", "ms", "put-256", "p99"),
    _both("… CPU of all nodes for a put", "µs", "put-256", "nodes_us"),
    _both("JSON put, 1 connection: p50", "ms", "put-1", "p50"),
    _both("… its p99", "ms", "put-1", "p99"),
    _both("JSON put, 1 connection, after a bulk load: p99", "ms", "json-after-load", "p99"),
    _both("JSON linearizable get, 64 connections", "/s", "get-64", "rate"),
    _both("… its p99", "ms", "get-64", "p99"),
    _both("… CPU of all nodes for a get", "µs", "get-64", "nodes_us"),
    _both("JSON linearizable get, 256 connections", "/s", "get-256", "rate"),
    _both("transactions of 100 puts, 64 connections", "keys/s", "txn", "rate"),
    _both("peak memory with 1,000 keys: the leader", "MiB", "empty", "peak"),
    _both("… the larger follower", "MiB", "empty", "follower_peak"),
    _both("memory per node, 1.1 M keys, 20 s after the load", "MiB", "memory", "rss"),
    _both("… not backed by files", "MiB", "memory", "anonymous"),
    _both("… immediately after the load", "MiB", "memory", "busy"),
    _both("… after the restart", "MiB", "restart", "rss"),
    _both("restart of all three to the first read", "s", "restart", "seconds"),
    _rates("JSON put, 256, our syncs + 1 ms", "put-256", "delay-1-put-256"),
    _rates("JSON put, 256, our syncs + 10 ms", "put-256", "delay-10-put-256"),
    _both("kill -9 of the leader to the next write", "ms", "failover", "ms"),
)

AGAINST_ITSELF = (
    _itself("put, 256 connections: 5 nodes against 3", "/s", "rate",
            "nodes-3-put-256", "nodes-5-put-256"),
    _itself("put, 256 connections: 7 nodes against 3", "/s", "rate",
            "nodes-3-put-256", "nodes-7-put-256"),
    _itself("log for a JSON document of 1 KiB: with LZ4 against without", "B",
            "log_bytes_each", "lz4-off", "lz4-on"),
    _itself("put of such documents, 256 connections: with LZ4 against without", "/s",
            "rate", "lz4-off", "lz4-on"),
    _itself("get, 64 connections: from a lease against linearizable", "/s",
            "rate", "round-get-64", "lease-get-64"),
    _itself("… CPU of all nodes for a get", "µs",
            "nodes_us", "round-get-64", "lease-get-64"),
    _itself("get, 1 connection, p50: from a lease against linearizable", "ms",
            "p50", "round-get-1", "lease-get-1"),
)  # fmt: skip

SOAK = (
    _both("duration", "s", "soak", "seconds"),
    _both("puts", "/s", "soak", "rate"),
    _both("p50", "ms", "soak", "p50"),
    _both("p99", "ms", "soak", "p99"),
    _both("p99.9", "ms", "soak", "p999"),
    _both("the longest", "ms", "soak", "max"),
    _both("… longest pause of all CPUs at once", "ms", "soak", "machine_pause"),
    _both("… such pauses of 20 ms or more", "", "soak", "machine_pauses"),
    _both("… longest pause of one CPU", "ms", "soak", "cpu_pause"),
    _both("elections", "", "soak", "elections"),
    _both("broken connections", "", "soak", "broken"),
    Row("VIP releases by the leader", "", None, (QUOIN, "soak", "given_up")),
    _both("memory per node at the end", "MiB", "soak", "rss"),
)

TABLES = (
    ("gRPC, etcd's Go client", GO_CLIENT),
    ("CPU time per gRPC call", CPU),
    ("the saturated replica thread", SATURATED),
    ("connection storms", STORMS),
    ("JSON, memory and recovery", AGAINST_ETCD),
    ("Kubernetes load", KUBERNETES),
    ("variants of Quoin", AGAINST_ITSELF),
    ("soak test: puts by 256 connections", SOAK),
)
