"""The store of a 5,000-node Kubernetes cluster. load/kubernetes.go sends the requests; this module
monitors the nodes, refills one and restarts all."""

import sys
import threading
import time
from collections.abc import Callable

import generator
from accounts import ROOT
from clients import LoadFailed
from cluster import Cluster
from generator import Figures
from measures import Setting

# As a share of the run: after the lists and the snapshot.
_REFILL_START = 0.71
_RECOVERY_SECONDS = 600
_SAMPLE_SECONDS = 0.5


class _Peaks:
    """Samples the nodes during a `with` block, because a refill resets a node's own maxima."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._peaks: Figures = {}
        self._lock = threading.Lock()
        self._finished = threading.Event()
        self._thread = threading.Thread(target=self._work, daemon=True)

    def __enter__(self) -> "_Peaks":
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._finished.set()
        self._thread.join()

    def _work(self) -> None:
        while not self._finished.wait(_SAMPLE_SECONDS):
            self.sample()

    def sample(self) -> None:
        for node in self._cluster.nodes:
            peak = node.memory("VmHWM")
            gauges = {f"rss_{node.number}": peak, **self._cluster.gauges(node.number)}
            with self._lock:
                for name, value in gauges.items():
                    self._peaks[name] = max(value, self._peaks.get(name, 0))

    def figures(self) -> Figures:
        self.sample()
        figures = dict(self._peaks)
        figures["peak_rss"] = max(figures[f"rss_{node.number}"] for node in self._cluster.nodes)
        return figures


def control_plane(cluster: Cluster, setting: Setting) -> Figures:
    term = cluster.settled_term()
    leader = cluster.leader()
    refilled = max(node.number for node in cluster.nodes if node.number != leader)
    serving = [node.number for node in cluster.nodes if node.number != refilled]
    seconds = setting.kubernetes_seconds
    flags: dict[str, object] = {"keys": setting.kubernetes_objects, "duration": f"{seconds}s"}
    with (
        _Peaks(cluster) as peaks,
        generator.started(
            setting.generator, cluster, "kubernetes", flags, serving, ROOT
        ) as process,
    ):
        generator.read_line(process)
        refill_at = time.monotonic() + seconds * _REFILL_START
        load_elections = cluster.settled_term() - term
        time.sleep(max(0, refill_at - time.monotonic()))
        peaks.sample()
        try:
            refill_seconds = _refill(cluster, refilled, serving)
        except RuntimeError as error:
            # An overloaded cluster is a result; the other figures show how it fared.
            print(f"    refill failed: {error}", file=sys.stderr)
            refill_seconds = None
        figures = generator.read_figures(process)
    figures |= peaks.figures()
    figures |= {
        "load_elections": load_elections,
        "seconds": seconds,
        "objects": setting.kubernetes_objects,
    }
    if refill_seconds is None:
        elections = max(term, *map(cluster.term_at, serving)) - term
        return figures | {"failed": figures["failed"] + 1, "elections": elections}
    figures["elections"] = cluster.settled_term() - term
    figures |= {"refill_seconds": refill_seconds, "restart_seconds": _restart(cluster)}
    cluster.await_leader()
    flags = {"prefix": "/registry/"}
    found = generator.run(setting.generator, cluster, "count", flags, ROOT)["keys"]
    if found != figures["keys"]:
        raise LoadFailed(f"{cluster.name} has {found} of {figures['keys']} keys after the restart")
    return figures


def _refill(cluster: Cluster, number: int, others: list[int]) -> float:
    """Seconds from the start of the empty node until it has caught up with the others."""
    node = cluster.nodes[number - 1]
    cluster.empty(number)
    started = time.monotonic()
    node.start()

    def caught_up() -> bool:
        # Read first: under load, the others are always ahead by the time this node responds.
        wanted = max(cluster.revision_at(other) or 0 for other in others)
        return 0 < wanted <= (cluster.revision_at(number) or 0)

    _wait(cluster, caught_up, f"node {number} has not caught up")
    return time.monotonic() - started


def _restart(cluster: Cluster) -> float:
    """Seconds from the start of all processes to the first linearizable read."""
    cluster.stop()
    started = time.monotonic()
    for node in cluster.nodes:
        node.start()

    def serves(number: int) -> bool:
        try:
            with cluster.connect("127.0.0.1", cluster.client_port(number), 0.5) as client:
                return cluster.get(client, "started") is not None
        except OSError:
            return False

    _wait(cluster, lambda: any(serves(node.number) for node in cluster.nodes), "no read succeeded")
    return time.monotonic() - started


def _wait(cluster: Cluster, condition: Callable[[], bool], problem: str) -> None:
    deadline = time.monotonic() + _RECOVERY_SECONDS
    while not condition():
        cluster.check_alive()
        if time.monotonic() > deadline:
            raise LoadFailed(f"{cluster.name}: {problem} after {_RECOVERY_SECONDS} s")
        time.sleep(0.1)
