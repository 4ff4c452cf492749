"""Measures that use etcd's Go client. Failed calls and elections are counted, not fatal."""

from collections.abc import Callable
from dataclasses import dataclass

import clients
import generator
import machine
from cluster import Cluster
from generator import Figures
from loading import VALUE_BYTES
from measures import Setting

# wrk composes its requests before it sends one; with few keys it starts at once.
_JSON_KEYS = 5_000


@dataclass(frozen=True)
class DataSet:
    """Numbered keys with random values. A data set extends a smaller one with the same prefix."""

    prefix: str
    keys: int
    size: int

    def flags(self) -> dict[str, object]:
        return {"prefix": self.prefix, "keys": self.keys, "size": self.size}


# The keys that requests.lua uses too.
SMALL = DataSet("key-", 100_000, VALUE_BYTES)


def pods(keys: int, prefix: str = "/pods/") -> DataSet:
    return DataSet(prefix, keys, 10 << 10)


def grpc_load(
    workload: str, data: DataSet, fill: bool = True, **flags: object
) -> Callable[[Cluster, Setting], Figures]:
    """One workload of the generator, after loading whatever part of `data` is missing."""

    def measure(cluster: Cluster, setting: Setting) -> Figures:
        first_term = cluster.settled_term()
        failed = 0.0
        if fill:
            failed = generator.run(setting.generator, cluster, "fill", data.flags())["failed"]
            machine.settle()
        loaded_term = cluster.settled_term()
        cpu = cluster.cpu_seconds()
        timed = {**data.flags(), **flags, "duration": f"{setting.seconds}s"}
        figures = generator.run(setting.generator, cluster, workload, timed)
        if figures["requests"]:
            figures["nodes_us"] = (cluster.cpu_seconds() - cpu) * 1e6 / figures["requests"]
        figures["failed"] += failed
        figures["elections"] = cluster.settled_term() - first_term
        figures["load_elections"] = loaded_term - first_term
        return figures

    return measure


def json_after_load(cluster: Cluster, setting: Setting) -> Figures:
    """Puts on one connection, with no pause or warm-up after the bulk load."""
    term = cluster.settled_term()
    failed = generator.run(setting.generator, cluster, "fill", SMALL.flags())["failed"]
    figures = clients.wrk(cluster, "put", 1, setting.seconds, _JSON_KEYS, may_break=True)
    del figures["prepared"]
    figures["failed"] = failed + figures.pop("refused") + figures.pop("broken")
    figures["elections"] = cluster.settled_term() - term
    return figures
