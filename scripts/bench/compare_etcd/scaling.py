"""Measures how a node's CPU time grows with its state. scripts/bench/scaling runs this."""

import argparse
import contextlib
import pathlib
import signal
import sys
import tempfile
import time
from fnmatch import fnmatch

import machine
import table
from cluster import Cluster
from quoin import Quoin
from scaling_kinds import KINDS, Kind, Trial

_PUTS = 100
_PHASES = ("create", "idle for 1 s", f"{_PUTS} puts", "remove")
_GROWTH_LIMIT = 20
# A smaller cost at N is mostly noise, and counts as this much.
_NOISE_SECONDS = 0.002
_QUIET_SECONDS = 0.1
_SETTLE_TIMEOUT_SECONDS = 10


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench/scaling", add_help=False)
    parser.add_argument("--rows", default="*")
    parser.add_argument("--scale", type=float, default=1)
    parser.add_argument("--io-threads")
    parser.add_argument("--ports", type=int, default=24200)
    for name in ("--data", "--generator", "--programs"):
        parser.add_argument(name, type=lambda text: pathlib.Path(text).resolve(), required=True)
    return parser.parse_args()


def _settled_cpu(cluster: Cluster) -> float:
    """CPU seconds once the node uses less than a tenth of a core, so that deferred work counts."""
    deadline = time.monotonic() + _SETTLE_TIMEOUT_SECONDS
    while True:
        before = cluster.cpu_seconds()
        time.sleep(_QUIET_SECONDS)
        now = cluster.cpu_seconds()
        if now - before < _QUIET_SECONDS / 10 or time.monotonic() > deadline:
            return now


def _cost_of_puts(cluster: Cluster) -> float:
    host, port = cluster.serving_address()
    with cluster.connect(host, port, timeout=30) as client:
        # Not measured: the handshake, and a login if the user's permissions have changed.
        cluster.get(client, "started")
        before = cluster.cpu_seconds()
        deadline = time.monotonic() + _SETTLE_TIMEOUT_SECONDS
        for number in range(_PUTS):
            # On both sides of the watched keys, so that no ordered search can stop early.
            if not cluster.put(client, ("key-", "key-z")[number % 2], "value"):
                raise RuntimeError("a put was rejected")
            if time.monotonic() > deadline:
                raise RuntimeError(f"{number + 1} puts took over {_SETTLE_TIMEOUT_SECONDS} s")
        return cluster.cpu_seconds() - before


def _measure(kind: Kind, count: int, options: argparse.Namespace) -> list[float]:
    """CPU seconds of each phase, on a new node."""
    environment = {"QUOIN_IO_THREADS": options.io_threads} if options.io_threads else {}
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(dir=options.data))
        cluster = Quoin(directory, 1, options.ports, options.programs, None, environment, tls=True)
        stack.callback(cluster.remove)
        cluster.start()
        trial = Trial(cluster, options.generator, count)
        stack.enter_context(trial.cleanup)
        steps = stack.enter_context(contextlib.closing(kind(trial)))
        next(steps)
        empty = _settled_cpu(cluster)
        next(steps)
        created = _settled_cpu(cluster)
        time.sleep(1)
        costs = [created - empty, cluster.cpu_seconds() - created, _cost_of_puts(cluster)]
        before = cluster.cpu_seconds()
        with contextlib.suppress(StopIteration):
            next(steps)
            costs.append(_settled_cpu(cluster) - before)
        return costs


def _print_row(name: str, options: argparse.Namespace) -> bool:
    """Returns whether every cost stayed within the limit."""
    base, kind = KINDS[name]
    count = max(1, round(base * options.scale))
    try:
        small, large = (_measure(kind, n, options) for n in (count, 10 * count))
    except (RuntimeError, OSError) as error:
        print(f"| {name} | {count:,} | failed: {error} |", flush=True)
        return False
    cells, passed = [""] * len(_PHASES), True
    for phase, (few, many) in enumerate(zip(small, large, strict=True)):
        cells[phase] = f"{table.number(few * 1000)} → {table.number(many * 1000)}"
        if many > _GROWTH_LIMIT * max(few, _NOISE_SECONDS):
            cells[phase] += " (superlinear)"
            passed = False
    print(f"| {name} | {count:,} | {' | '.join(cells)} |", flush=True)
    return passed


def main() -> None:
    options = _arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    patterns = options.rows.split(",")
    for pattern in patterns:
        if not any(fnmatch(name, pattern) for name in KINDS):
            raise RuntimeError(f"no row is called {pattern}: see --help")
    machine.require_open_files(round(10 * KINDS["connections"][0] * options.scale))
    options.data.mkdir(parents=True, exist_ok=True)
    print(table.markdown([("CPU time in ms, at N → at 10 N", "N", *_PHASES)]), flush=True)
    names = [name for name in KINDS if any(fnmatch(name, pattern) for pattern in patterns)]
    if failed := [name for name in names if not _print_row(name, options)]:
        raise RuntimeError(f"failed, or grew over {_GROWTH_LIMIT} times: {', '.join(failed)}")


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
    except (RuntimeError, OSError) as failure:
        sys.exit(f"error: {failure}")
