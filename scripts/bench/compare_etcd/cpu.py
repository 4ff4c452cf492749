"""CPU time and CPU affinity of a cluster's processes."""

import contextlib
import os
import pathlib
from collections.abc import Iterator

from cluster import Cluster
from testbed.cluster import Node


def _replica_thread(node: Node) -> pathlib.Path | None:
    """In a release without I/O threads, the event loop. None for etcd."""
    for name in ("replica\n", "NIO-ELT-"):
        for thread in node.threads():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if (thread / "comm").read_text().startswith(name):
                    return thread
    return None


class CPUMeter:
    """Counts from its creation."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._leader = cluster.leader_node()
        self._before = self._seconds()

    def _seconds(self) -> dict[str, float]:
        found = {"nodes": self._cluster.cpu_seconds(), "leader": self._leader.cpu_seconds()}
        if thread := _replica_thread(self._leader):
            found["replica"] = int((thread / "schedstat").read_text().split()[0]) / 1e9
        return found

    def elapsed(self) -> dict[str, float]:
        """Seconds used by all `nodes`, by the `leader`, and by its `replica` thread."""
        return {name: now - self._before[name] for name, now in self._seconds().items()}

    def per_request(self, requests: float) -> dict[str, float]:
        """Omits the leader's figures if another node has taken over."""
        found = {f"{name}_us": used * 1e6 / requests for name, used in self.elapsed().items()}
        if self._cluster.leader() != self._leader.number:
            return {"nodes_us": found["nodes_us"]}
        return found


@contextlib.contextmanager
def core_reserved(cluster: Cluster) -> Iterator[int]:
    """Yields a core that the nodes, this process and its new children do not use."""
    cores = os.sched_getaffinity(0)
    if len(cores) < 2:
        raise RuntimeError("reserving a core needs two")
    try:
        _confine(cluster, cores - {max(cores)})
        yield max(cores)
    finally:
        _confine(cluster, cores)


def _confine(cluster: Cluster, cores: set[int]) -> None:
    os.sched_setaffinity(0, cores)
    for node in cluster.nodes:
        for thread in node.threads() if node.is_running else ():
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread.name), cores)
