"""What is measured, in which order, and on what kind of cluster."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from fnmatch import fnmatch

from availability import failover, loaded_memory, restart
from grpc_measures import grpc_load, json_after_load, nearly_empty
from kubernetes import control_plane
from loading import pods, small
from measures import delayed, http_load, lease_load, log_bytes, soak
from saturation import saturated
from storms import handover_with_watches, kill_with_clients, storm

ETCD, BASELINE, QUOIN = "etcd", "baseline", "quoin"
SYSTEMS = (ETCD, BASELINE, QUOIN)
_OURS = (BASELINE, QUOIN)
SWEEP = (1, 2, 4, 8, 16, 32, 64, 128, 256)


@dataclass(frozen=True)
class Measure:
    """One figure or a few, of one or more systems."""

    name: str
    run: Callable
    systems: tuple = SYSTEMS
    # In a stage that is made once: only in the first round.
    first_only: bool = False
    # The name that selects it in place of its stage's.
    group: str | None = None


@dataclass(frozen=True)
class Stage:
    """Measures that run one after the other on a cluster made for them, and loaded."""

    name: str
    measures: tuple
    nodes: int = 3
    # Loaded first, for measures that do not load their own data.
    keys: int = 0
    # What stands between kvnode and its libraries, and what that is told.
    preload: str | None = None
    environment: tuple = ()
    # Made and loaded once, and measured in every round; otherwise every round has a fresh cluster.
    once: bool = False
    # Measured only when it is named.
    on_request: bool = False
    # Measured in the first round only.
    single_round: bool = False


def _sweep(operation):
    return tuple(
        Measure(f"sweep-{operation}-{n}", http_load(operation, n, part=0.4)) for n in SWEEP
    )


def _delayed(milliseconds):
    measures = (
        Measure(f"delay-{milliseconds}-put-1", delayed(milliseconds, 1), _OURS),
        Measure(f"delay-{milliseconds}-put-256", delayed(milliseconds, 256), _OURS),
    )
    environment = (("SLOW_SYNC_MS", str(milliseconds)),)
    return Stage(
        f"delay-{milliseconds}", measures, preload="slow_sync", environment=environment
    )


def _sized(nodes):
    measure = Measure(f"nodes-{nodes}-put-256", http_load("put", 256), (QUOIN,))
    return Stage("sizes", (measure,), nodes=nodes, on_request=True)


def _documents(name, preload):
    return Stage(
        "lz4", (Measure(name, log_bytes, (QUOIN,)),), preload=preload, on_request=True
    )


def _busy(workload: str, spread: bool = False) -> Callable:
    return grpc_load(workload, small(), spread=spread, callers=128, connections=4)


def _guarded() -> Callable:
    data = pods(6_400, "/guarded/")
    return grpc_load("guarded", data, fill=False, callers=64, connections=4)


def _json(operation: str, connections: int) -> Measure:
    return Measure(f"{operation}-{connections}", http_load(operation, connections), group="loads")


STAGES = (
    # Reads come before writes, which add history. The failover leaves a node dead, so it is last.
    Stage(
        "small",
        (
            Measure("json-after-load", json_after_load),
            Measure("grpc-get", _busy("get")),
            Measure("grpc-read-txn", _busy("read-txn")),
            Measure("grpc-pages", grpc_load("list", small(), callers=3, connections=3, page=500)),
            _json("get", 64),
            _json("get", 256),
            Measure("grpc-put-1", grpc_load("put", small())),
            _json("put", 1),
            Measure("grpc-put", _busy("put")),
            Measure("grpc-put-spread", _busy("put", spread=True)),
            _json("put", 64),
            _json("put", 256),
            Measure("txn", http_load("txn", 64), group="loads"),
            Measure("failover", failover, group="failover"),
        ),
    ),
    Stage(
        "large",
        (
            Measure("grpc-pods", grpc_load("list", pods(20_000), page=500)),
            Measure("grpc-100mb", grpc_load("list", pods(10_000), callers=3, probe=True)),
            Measure("grpc-guarded", _guarded()),
        ),
    ),
    Stage(
        "saturated",
        (
            Measure("saturated-get", saturated("get"), (QUOIN,)),
            Measure("saturated-put", saturated("put"), (QUOIN,)),
        ),
        keys=100_000,
    ),
    Stage("storms", (Measure("storm", storm), Measure("storm-kill", kill_with_clients, _OURS))),
    Stage("handover", (Measure("handover", handover_with_watches, _OURS),)),
    Stage("empty", (Measure("empty", nearly_empty),)),
    Stage(
        "huge",
        (
            Measure(
                "grpc-150k",
                grpc_load("list", pods(150_000), callers=3, connections=3, page=10_000),
            ),
        ),
    ),
    Stage(
        "kubernetes",
        (Measure("kubernetes", control_plane),),
        on_request=True,
        single_round=True,
    ),
    _delayed(1),
    _delayed(10),
    Stage("sweep", _sweep("put") + _sweep("get")),
    _sized(3),
    _sized(5),
    _sized(7),
    Stage(
        "leases",
        (
            Measure("round-get-1", http_load("get", 1), (QUOIN,)),
            Measure("lease-get-1", lease_load(1), (QUOIN,)),
            Measure("round-get-64", http_load("get", 64), (QUOIN,)),
            Measure("lease-get-64", lease_load(64), (QUOIN,)),
        ),
        environment=(("QUOIN_READS_LEASE", "on"),),
        on_request=True,
    ),
    _documents("lz4-on", None),
    _documents("lz4-off", "no_lz4"),
    Stage("soak", (Measure("soak", soak),), keys=100_000, once=True, on_request=True),
    Stage(
        "million",
        (
            Measure("memory", loaded_memory, first_only=True),
            Measure("restart", restart),
        ),
        keys=1_100_000,
        once=True,
    ),
)


def chosen(patterns):
    """The stages with only those measures that a pattern names, by their own name or their
    stage's; without patterns all that are not on request."""

    def wanted(stage, measure):
        names = (measure.group or stage.name, measure.name)
        return any(fnmatch(name, pattern) for name in names for pattern in patterns)

    if not patterns:
        return [stage for stage in STAGES if not stage.on_request]
    known = {n for s in STAGES for m in s.measures for n in (m.group or s.name, m.name)}
    for pattern in patterns:
        if not any(fnmatch(name, pattern) for name in known):
            raise RuntimeError(f"no row is called {pattern}: see --help")
    found = []
    for stage in STAGES:
        kept = tuple(measure for measure in stage.measures if wanted(stage, measure))
        if kept:
            found.append(replace(stage, measures=kept))
    return found
