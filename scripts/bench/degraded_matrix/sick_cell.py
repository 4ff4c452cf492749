"""One cell of the matrix: a fault on a cluster, and the four checks."""

import math
import random
import statistics
import threading
import time
from dataclasses import dataclass, field

from sick_hardware import FAULTS, Hardware
from sick_systems import System

NAMING_SECONDS = 20
RECOVERY_SECONDS = 30
_SAMPLE_SECONDS = 5
# Without limits on times, how long an outcome may take on a busy machine.
_OUTCOME_SECONDS = 120


@dataclass(frozen=True)
class Cell:
    fault: str
    # "leader", "follower", "all", or "idle": a follower, in a cluster without writes.
    target: str
    size: int

    def __str__(self) -> str:
        return f"{self.fault}/{self.target}/{self.size}"


def all_cells() -> list[Cell]:
    cells = [Cell(f, t, n) for f in FAULTS for t in ("leader", "follower") for n in (3, 5)]
    cells += [Cell(name, "idle", 3) for name, fault in FAULTS.items() if fault.resource == "disk"]
    return cells + [Cell(name, "all", 3) for name in ("sync-400", "cpu", "loss-5", "delay")]


@dataclass
class Outcome:
    """Times of writes are medians in milliseconds, and infinite if most failed."""

    before: float = math.inf
    after: float = math.inf
    named_seconds: float | None = None
    moves: int = 0
    killed: int = 0
    after_kill: float | None = None
    # The checks that failed.
    failures: list[str] = field(default_factory=list)


class _Client:
    """Writes about ten times a second on one connection, and counts the changes of leader."""

    def __init__(self, system: System, leader: int, observer: int) -> None:
        self.leader, self.observer, self.moves = leader, observer, 0
        self.is_writing = True
        self._system = system
        self._writes: list[tuple[float, float]] = []
        for task in (self._write, self._follow):
            threading.Thread(target=task, daemon=True).start()

    def _follow(self) -> None:
        while True:
            leader = self._system.leader(self.observer)
            if leader and leader != self.leader:
                self.leader, self.moves = leader, self.moves + 1
            time.sleep(0.25)

    def _write(self) -> None:
        while True:
            host = self._system.serving_host(self.leader)
            with self._system.connect(host, timeout=6) as connection:
                while host == self._system.serving_host(self.leader):
                    # A fixed pause could stay in step with those of a starved node.
                    time.sleep(random.uniform(0.05, 0.15))
                    if not self.is_writing:
                        continue
                    start = time.monotonic()
                    try:
                        is_written = self._system.put(connection)
                    except OSError:
                        is_written = False
                    end = time.monotonic()
                    self._writes.append((end, (end - start) * 1000 if is_written else math.inf))

    def median(self) -> float:
        start = time.monotonic()
        time.sleep(_SAMPLE_SECONDS)
        return statistics.median([ms for end, ms in self._writes if end > start] or [math.inf])

    def resumes(self, seconds: float) -> bool:
        start = time.monotonic()
        while time.monotonic() < start + seconds:
            if any(end - ms / 1000 > start for end, ms in self._writes):
                return True
            time.sleep(0.1)
        return False


def run(cell: Cell, system: System, hardware: Hardware, checks_times: bool) -> Outcome:
    fault, cluster, outcome = FAULTS[cell.fault], system.cluster, Outcome()
    leader = cluster.wait_until("a leader", lambda: system.leader(1))
    followers = [node.number for node in cluster.nodes if node.number != leader]
    sick = leader if cell.target == "leader" else followers[0]
    client = _Client(system, leader, observer=followers[-1])
    client.resumes(RECOVERY_SECONDS)
    outcome.before = client.median()
    limit = outcome.before * 2 + 5 if checks_times else math.inf
    client.is_writing = cell.target != "idle"
    for node in cluster.nodes if cell.target == "all" else [cluster.nodes[sick - 1]]:
        hardware.inflict(fault, node, is_shared=cell.target == "all")
    start = time.monotonic()

    end = start + (RECOVERY_SECONDS if checks_times else _OUTCOME_SECONDS)
    while time.monotonic() < end:
        if outcome.named_seconds is None and system.names(client.observer, sick, fault.resource):
            outcome.named_seconds = time.monotonic() - start
        if not checks_times and outcome.named_seconds and client.leader != sick:
            break
        time.sleep(0.5)
    client.is_writing = True
    outcome.after = client.median()
    outcome.moves = client.moves

    if cell.target == "all":
        outcome.failures = ["calm"] if outcome.moves else []
        return outcome
    naming_limit = NAMING_SECONDS if checks_times else math.inf
    is_named = (outcome.named_seconds or math.inf) < naming_limit
    checks = {
        "fast": outcome.after < limit and (checks_times or client.leader != sick),
        "named": is_named,
        "calm": outcome.moves <= 1,
        "true": _keeps_promise(system, client, sick, limit, outcome),
    }
    outcome.failures = [name for name, holds in checks.items() if not holds]
    return outcome


def _keeps_promise(system: System, client: _Client, sick: int, limit: float, out: Outcome) -> bool:
    """Kills as many nodes as the status allows: the healthy ones, and the leader first."""
    promise = system.promise(client.observer)
    healthy = [node.number for node in system.cluster.nodes if node.number != sick]
    healthy.sort(key=lambda number: number != client.leader)
    out.killed, client.observer = promise.tolerated, healthy[-1]
    if not promise.tolerated:
        return True
    system.cluster.kill(*healthy[: promise.tolerated])
    if not client.resumes(RECOVERY_SECONDS if limit < math.inf else _OUTCOME_SECONDS):
        out.after_kill = math.inf
        return False
    out.after_kill = client.median()
    return promise.warns_of_slow_writes or out.after_kill <= limit
