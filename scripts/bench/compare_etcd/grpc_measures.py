"""Measures that use etcd's Go client. Failed calls and elections are counted, not fatal."""

from collections.abc import Callable

import clients
import generator
import machine
from cluster import Cluster
from cpu import CPUMeter
from generator import Figures
from loading import DataSet, is_loaded, load, small
from measures import Setting

# wrk composes its requests before it sends one; with few keys it starts at once.
_JSON_KEYS = 5_000
# Fixed, because the p99 depends on how much of the run overlaps the work that the load left.
_JSON_SECONDS = 6
_FEW_KEYS = 1_000


def grpc_load(
    workload: str,
    data: DataSet,
    fill: bool = True,
    spread: bool = False,
    **flags: object,
) -> Callable[[Cluster, Setting], Figures]:
    """One workload of the generator, after loading whatever part of `data` is missing. It goes to
    the leader, unless it is `spread` over all nodes."""

    def measure(cluster: Cluster, setting: Setting) -> Figures:
        first_term = loaded_term = cluster.settled_term()
        failed = 0.0
        if fill and not is_loaded(cluster, data):
            failed = load(setting.generator, cluster, data)
            machine.settle()
            loaded_term = cluster.settled_term()
        timed = {**data.flags(), **flags, "duration": f"{setting.seconds}s"}
        meter = CPUMeter(cluster)
        nodes = [node.number for node in cluster.nodes if spread]
        figures = generator.run(setting.generator, cluster, workload, timed, nodes=nodes)
        if figures["requests"]:
            figures |= meter.per_request(figures["requests"])
        figures["failed"] += failed
        figures["elections"] = cluster.settled_term() - first_term
        figures["load_elections"] = loaded_term - first_term
        return figures

    return measure


def json_after_load(cluster: Cluster, setting: Setting) -> Figures:
    """Puts on one connection, with no pause or warm-up after the bulk load."""
    term = cluster.settled_term()
    failed = load(setting.generator, cluster, small())
    figures = clients.wrk(cluster, "put", 1, _JSON_SECONDS, _JSON_KEYS, may_break=True)
    del figures["prepared"]
    figures["failed"] = failed + figures.pop("refused") + figures.pop("broken")
    figures["elections"] = cluster.settled_term() - term
    return figures


def nearly_empty(cluster: Cluster, setting: Setting) -> Figures:
    """The memory of a cluster that holds little and is used lightly."""
    data = small(_FEW_KEYS)
    gets = grpc_load("get", data, callers=4)(cluster, setting)
    puts = generator.run(setting.generator, cluster, "put", {**data.flags(), "duration": "1s"})
    leader = cluster.leader_node()
    return {
        "failed": gets["failed"] + puts["failed"],
        "peak": leader.memory("VmHWM"),
        "follower_peak": max(node.memory("VmHWM") for node in cluster.nodes if node is not leader),
    }
