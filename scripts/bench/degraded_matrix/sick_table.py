"""The matrix as a section of COMPARISON.md."""

import math
from pathlib import Path

from sick_cell import Cell, Outcome, all_cells
from sick_hardware import FAULTS

HEADING = "\n## Sick nodes\n"
Results = dict[tuple[str, str], Outcome]

_TEXT = """
One node has a lasting fault, while a client writes 2 KB about ten times a second. Each cell is one
run. It gives the median write after 30 s, the time until the status names the fault, and the
changes of leader. Checks that failed are in bold.

{summary}

| fault | on | nodes | Quoin | {etcd} |
|---|---|--:|---|---|
{rows}

- **Fast:** the median write takes at most twice as long as before, plus 5 ms.
- **Named:** within 20 s the status names the node and the resource, or the link. A node that
  cannot be reached at all may be named as unreachable. For etcd, which names no resource, it is
  enough that `/health` fails on that member.
- **True:** as many healthy nodes are killed as the status allows, the leader first. Writes must
  resume within 30 s, and be fast unless the status has warned. For etcd, every healthy member
  beyond a majority may fail.
- **Calm:** leadership moves at most once. If all nodes have the fault, this is the only check, and
  it must not move at all.

`scripts/faultlab degraded` generates this section. Each node has a network namespace, and a FUSE
disk in memory. Network faults apply to all packets of that host, in both directions; if all nodes
are sick, each link has the fault once. The starved process stops for 90 of every 100 ms. Both
systems have their default timeouts, TLS and a restricted user. Quoin's client uses the VIP, and
etcd's is told the leader. {jobs} clusters run at once.
"""

_TARGETS = {"idle": "an idle follower", "all": "all nodes", "leader": "the leader"}


def _time(milliseconds: float) -> str:
    return "no writes" if milliseconds == math.inf else f"{milliseconds:,.1f} ms"


def describe(cell: Cell, outcome: Outcome) -> str:
    parts = [_time(outcome.after)]
    if cell.target != "all":
        named = outcome.named_seconds
        parts.append("not named" if named is None else f"named in {named:.0f} s")
    parts.append(f"{outcome.moves} move{'' if outcome.moves == 1 else 's'}")
    failed = f"; **fails {', '.join(outcome.failures)}**" if outcome.failures else ""
    return ", ".join(parts) + failed


def write(page: Path, results: Results, etcd: str, jobs: int) -> None:
    rows = [
        f"| {FAULTS[cell.fault].title} | {_TARGETS.get(cell.target, 'a follower')} | {cell.size} | "
        + " | ".join(describe(cell, results[system, str(cell)]) for system in ("quoin", "etcd"))
        + " |"
        for cell in all_cells()
    ]

    def summary(system: str, name: str) -> str:
        outcomes = [results[system, str(cell)] for cell in all_cells()]
        before = sorted(outcome.before for outcome in outcomes)[len(outcomes) // 2]
        passed = sum(not outcome.failures for outcome in outcomes)
        healthy = f"a healthy write takes {_time(before)}"
        return f"{name} passes {passed} of {len(outcomes)} cells; {healthy}."

    summaries = f"{summary('quoin', 'Quoin')}\n{summary('etcd', etcd)}"
    text = _TEXT.format(summary=summaries, etcd=etcd, rows="\n".join(rows), jobs=jobs)
    old = page.read_text()
    _, following, rest = old.partition("\n## Beside keepalived\n")
    page.write_text(old.partition(HEADING)[0] + HEADING + text + following + rest)
