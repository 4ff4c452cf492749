"""Thousands of clients that connect at once."""

import time

import generator
from cluster import Cluster
from generator import Figures
from measures import Setting

# Longer than Quoin's election timeout, so that an election caused by the disconnects is counted.
_AFTERMATH_SECONDS = 1


def storm(cluster: Cluster, setting: Setting) -> Figures:
    """The writer is a process of its own: otherwise it queues behind the storm's goroutines."""
    term = cluster.settled_term()
    flags = {"connections": setting.storm_clients, "duration": f"{setting.storm_seconds}s"}
    with generator.started(setting.generator, cluster, "steady", {}) as writer:
        generator.read_line(writer)
        figures = generator.run(setting.generator, cluster, "storm", flags)
        time.sleep(_AFTERMATH_SECONDS)
        assert writer.stdin
        writer.stdin.close()
        figures |= generator.read_figures(writer)
    return figures | {"elections": cluster.settled_term() - term}


def kill_with_clients(cluster: Cluster, setting: Setting) -> Figures:
    """Kills the leader, so that all clients at the VIP reconnect to its successor."""
    flags = {"connections": setting.storm_clients // 2, "duration": f"{setting.storm_seconds}s"}
    with generator.started(setting.generator, cluster, "reconnect", flags) as clients:
        term = cluster.settled_term()
        leader = cluster.leader_node()
        generator.read_line(clients)
        if cluster.settled_term() != term:
            raise RuntimeError("the leader changed while the clients connected, before the kill")
        leader.kill()
        figures = generator.read_figures(clients)
    time.sleep(_AFTERMATH_SECONDS)
    return figures | {"elections": cluster.settled_term() - term}
