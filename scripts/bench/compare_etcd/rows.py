"""The tables: which figures are set against each other."""

from dataclasses import dataclass, replace

from plan import ETCD, QUOIN

# A system, a measure and a figure.
Source = tuple[str, str, str]


@dataclass(frozen=True)
class Target:
    """A bound on a row's ratio, or on Quoin's own figure."""

    bound: float
    at_most: bool = False
    of_ratio: bool = True


@dataclass(frozen=True)
class Row:
    """One line: `ours` divided by `base`."""

    title: str
    unit: str
    base: Source | None
    ours: Source
    target: Target | None = None
    # Also shows the failed calls and elections of its measure.
    with_failures: bool = False
    # The sum over the rounds instead of the median.
    summed: bool = False


def _both(title: str, unit: str, measure: str, figure: str) -> Row:
    return Row(title, unit, (ETCD, measure, figure), (QUOIN, measure, figure))


def _rates(title: str, theirs: str, ours: str) -> Row:
    return Row(title, "/s", (ETCD, theirs, "rate"), (QUOIN, ours, "rate"))


def _itself(title: str, unit: str, figure: str, base: str, ours: str) -> Row:
    return Row(title, unit, (QUOIN, base, figure), (QUOIN, ours, figure))


def _goal(title: str, unit: str, measure: str, target: Target, figure: str = "rate") -> Row:
    return replace(_both(title, unit, measure, figure), target=target, with_failures=True)


def _never(title: str, measure: str, figure: str) -> Row:
    return replace(_both(title, "", measure, figure), target=_limit(0), summed=True)


def _limit(bound: float) -> Target:
    return Target(bound, at_most=True, of_ratio=False)


def _kubernetes(title: str, unit: str, figure: str, target: Target | None = None) -> Row:
    return replace(_both(title, unit, "kubernetes", figure), target=target)


_HALF = Target(0.5, at_most=True)

GO_CLIENT = (
    _goal("put, 128 callers", "/s", "grpc-put", Target(2)),
    _both("… CPU of all nodes for a put", "µs", "grpc-put", "nodes_us"),
    _goal("linearizable get, 128 callers", "/s", "grpc-get", Target(2)),
    _both("… CPU of all nodes for a get", "µs", "grpc-get", "nodes_us"),
    _goal("put, one caller", "/s", "grpc-put-1", Target(1.2)),
    _goal("three clients page through 100,000 × 256 B", "keys/s", "grpc-pages", Target(4)),
    _goal("read-only transaction, 128 callers", "/s", "grpc-read-txn", Target(2)),
    _goal("compare-and-put of 10 KB, 64 callers, 3 watchers", "/s", "grpc-guarded", Target(2)),
    _never("… missed events", "grpc-guarded", "missed"),
    _never("… duplicated events", "grpc-guarded", "duplicated"),
    _goal("20,000 × 10 KB in pages of 500", "keys/s", "grpc-pods", Target(1.2)),
    _goal("three lists of 100 MB on one connection", "keys/s", "grpc-100mb", Target(1.2)),
    _both("… slowest get on that connection", "ms", "grpc-100mb", "max"),
    _goal("three clients list 150,000 × 10 KB, pages of 10,000", "keys/s", "grpc-150k",
          Target(1.2)),
    _goal("JSON put, one connection, after a bulk load: p99", "ms", "json-after-load", _HALF,
          "p99"),
)  # fmt: skip

KUBERNETES = (
    _never("elections", "kubernetes", "elections"),
    _never("failed calls", "kubernetes", "failed"),
    _never("missed watch events", "kubernetes", "missed"),
    _never("duplicated watch events", "kubernetes", "duplicated"),
    _kubernetes("write p50", "ms", "p50"),
    _kubernetes("write p99", "ms", "p99", _HALF),
    _kubernetes("slowest write", "ms", "max"),
    _kubernetes("longest event-loop iteration, CPU time", "ms", "loop_ms", _limit(50)),
    _kubernetes("peak RSS of the largest node", "MiB", "peak_rss"),
    _kubernetes("… peak retained keys and values", "MiB", "retained"),
    _kubernetes("… RSS / (1.4 × retained + 256 MiB)", "", "rss_share", _limit(1)),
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
    _both("JSON linearizable get, 64 connections", "/s", "get-64", "rate"),
    _both("… its p99", "ms", "get-64", "p99"),
    _both("… CPU of all nodes for a get", "µs", "get-64", "nodes_us"),
    _rates("JSON put, 256: etcd gRPC put, 128", "grpc-put", "put-256"),
    _rates("JSON linearizable get, 256: etcd gRPC get, 128", "grpc-get", "get-256"),
    _both("transactions of 100 puts, 64 connections", "keys/s", "txn", "rate"),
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
