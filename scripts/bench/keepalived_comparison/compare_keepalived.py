"""Runs the parts of scripts/bench/compare-keepalived. Each site has a process of its own."""

import argparse
import contextlib
import itertools
import json
import multiprocessing
import pathlib
import shutil
import statistics
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from contenders import CHECK_SECONDS, OUTAGES, Keepalived, Quoin
from segment_site import BALANCER_PORT, ECHO_PORT, Host, Site, run, wait_until

Options = argparse.Namespace
Times = dict[str, list[float]]
# The faults that are timed, and Quoin's targets in seconds.
_TARGETS = {"power": 1.0, "link": 1.0, "service": CHECK_SECONDS + 0.3, "heal": 1.0}
# VRRP's intervals, from the shortest that version 3 allows.
_FAST_INTERVALS = (0.01, 0.02, 0.05, 0.1)
_STABLE_SECONDS = 30
_MANY = 256


@contextlib.contextmanager
def quoin_site(
    options: Options, name: str, size: int, version: int
) -> Iterator[tuple[Site, Quoin]]:
    site = Site(size, version)
    # This process calls the nodes over the peer network.
    run("ip", "address", "add", "10.7.0.254/24", "dev", "peers")
    with contextlib.closing(Quoin(site, log_directory(options, name), options.programs)) as quoin:
        yield site, quoin


def log_directory(options: Options, name: str) -> pathlib.Path:
    directory = pathlib.Path(options.logs).resolve() / name
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    return directory


def time_faults(site: Site, system: Quoin | Keepalived, rounds: int, rest: float) -> Times:
    """`rest` is the time after which a repaired host is a standby again."""
    times: Times = {fault: [] for fault in _TARGETS}

    def begin(fault: str, host: Host) -> Callable[[], None]:
        if fault == "link":
            host.plug(False)
            return lambda: host.plug(True)
        if fault == "service":
            site.set_service(host, is_up=False)
            return lambda: site.set_service(host, is_up=True)
        host.connect(False)
        if fault == "power":
            system.power_off(host)

        def repair() -> None:
            if fault == "power":
                # A loss of power would have removed the address.
                run(*host.prefix, "ip", "address", "flush", "dev", "eth1", "to", site.address)
                system.power_on(host)
            host.connect(True)

        return repair

    for number, fault in itertools.product(range(rounds), _TARGETS):
        # Each round meets the timers at another phase.
        time.sleep(rest + number / rounds)
        holder, start = site.holder(), time.monotonic()
        repair = begin(fault, holder)
        took = site.time_to_successor(holder, start)
        if fault == "heal":
            time.sleep(1)
        repair()
        times[fault].append(wait_until("one holder", site.is_settled) if fault == "heal" else took)
    return times


def ride_out(site: Site, quoin: Quoin, kind: str, seconds: float) -> tuple[int, int]:
    """Returns the moves and broken connections during an outage and the quorum's return."""
    site.holder()
    start = time.monotonic()
    with site.connections(ECHO_PORT, BALANCER_PORT) as count_broken:
        with quoin.outage(kind):
            while time.monotonic() < start + seconds:
                time.sleep(1)
                count_broken()
        quoin.wait_for_standbys()
        time.sleep(6)
        return site.moves(start), count_broken()


def quoin_faults(options: Options, size: int, version: int) -> tuple[str, Times, list[int]]:
    with quoin_site(options, f"quoin-{size}-{version}", size, version) as (site, quoin):
        quoin.define()
        harm = [sum(ride_out(site, quoin, kind, 30)) for kind in OUTAGES]
        # Two machines lose their quorum with the holder. Three would keep it.
        with quoin.outage("peers") if size > 2 else contextlib.nullcontext():
            return "Quoin", time_faults(site, quoin, options.rounds, rest=5), harm


def keepalived_faults(
    options: Options, size: int, version: int, intervals: Sequence[float]
) -> tuple[str, Times, list[int]]:
    """Uses the first of the intervals at which the address stays in place by itself."""
    site = Site(size, version)
    for interval in intervals:
        logs = log_directory(options, f"keepalived-{size}-{version}-{interval}")
        with contextlib.closing(Keepalived(site, logs, interval)) as keepalived:
            site.holder()
            time.sleep(4)
            start = time.monotonic()
            time.sleep(_STABLE_SECONDS)
            if site.moves(start) == 0 or interval == intervals[-1]:
                times = time_faults(site, keepalived, options.rounds, rest=4 + 4 * interval)
                return f"keepalived, `advert_int {interval:g}`", times, []
        for host in site.hosts:
            run(*host.prefix, "ip", "address", "flush", "dev", "eth1", "to", site.address)
    raise ValueError("no intervals")


def long_outage(options: Options, kind: str) -> tuple[int, int]:
    with quoin_site(options, f"outage-{kind}", 3, 4) as (site, quoin):
        site.probe_seconds = 0.05
        quoin.define()
        return ride_out(site, quoin, kind, options.seconds or 600)


def soak(options: Options, has_quorum: bool) -> int:
    with quoin_site(options, f"soak-{has_quorum}", 2, 4) as (site, quoin):
        site.probe_seconds = 0.05
        quoin.define()
        with contextlib.nullcontext() if has_quorum else quoin.outage("peers"):
            site.holder()
            logs = [guard.output() for guard in quoin.cluster.guards]
            time.sleep(options.seconds or 1800)
            # The logs also show a hold that ended too briefly for the client to notice.
            pairs = zip(quoin.cluster.guards, logs, strict=True)
            later = [guard.output()[len(old) :] for guard, old in pairs]
            return "".join(later).count("holds the address")


def cost_of_many(options: Options) -> list[tuple[str, float, float]]:
    """The frames on the clients' segment and the share of a CPU, for the average host."""
    with quoin_site(options, "many", 2, 4) as (site, quoin):
        site.probe_seconds = 10
        processes = (*quoin.cluster.nodes, *quoin.cluster.guards)
        for host in site.hosts:
            run(*host.prefix, "ip", "address", "add", f"10.8.1.{host.number}/16", "dev", "eth1")

        def define(quorum: str) -> None:
            for number in range(_MANY):
                body = {"address": f"10.8.{2 + number // 128}.{1 + number % 128}", "quorum": quorum}
                quoin.cluster.send(1, "POST", "/v1/addresses", json.dumps(body))
            wait_until("holders", lambda: "nobody" not in quoin.kvctl("address ls"), 120)

        def measure(name: str, seconds: int = 30) -> tuple[str, float, float]:
            def totals() -> tuple[int, float]:
                frames = sum(host.frames_sent() for host in site.hosts)
                return frames, sum(process.cpu_seconds() for process in processes)

            time.sleep(12)
            before = totals()
            time.sleep(seconds)
            after, scale = totals(), seconds * len(site.hosts)
            return name, (after[0] - before[0]) / scale, (after[1] - before[1]) / scale

        define("required")
        rows = [measure("`required`")]
        define("optional")
        rows.append(measure("`optional`, with a quorum"))
        with quoin.outage("peers"):
            return [*rows, measure("`optional`, without one")]


def in_parallel(jobs: Sequence[tuple[Callable[..., Any], tuple[Any, ...]]]) -> list[Any]:
    with multiprocessing.Pool(len(jobs), maxtasksperchild=1) as pool:
        results = [pool.apply_async(function, arguments) for function, arguments in jobs]
        return [result.get() for result in results]


def table(header: Sequence[str], rows: Sequence[Sequence[object]]) -> None:
    for row in (header, ["---"] * len(header), *rows):
        print("|", " | ".join(map(str, row)), "|")
    print()


def run_faults(options: Options) -> bool:
    cells = list(itertools.product((2, 3), (4, 6)))
    jobs: list[tuple[Callable[..., Any], tuple[Any, ...]]] = []
    if options.only != "keepalived":
        jobs += [(quoin_faults, (options, *cell)) for cell in cells]
    for intervals in ((1,), _FAST_INTERVALS) if options.only != "quoin" else ():
        jobs += [(keepalived_faults, (options, *cell, intervals)) for cell in cells]
    rows, is_met = [], True
    for (size, version), (name, times, harm) in zip(itertools.cycle(cells), in_parallel(jobs)):
        spans = [f"{statistics.median(one):.2f} ({max(one):.2f})" for one in times.values()]
        rows.append([name, size, f"IPv{version}", *spans, sum(harm) if harm else "-"])
        if name == "Quoin":
            is_met &= not any(harm) and all(max(times[f]) <= _TARGETS[f] for f in _TARGETS)
    header = ["power lost", "link lost", "service fails", "partition heals", "harm from outages"]
    table(["system", "hosts", "address", *header], rows)
    return is_met


def run_outages(options: Options) -> bool:
    results = in_parallel([(long_outage, (options, kind)) for kind in OUTAGES])
    rows = [[name, *result] for name, result in zip(OUTAGES.values(), results, strict=True)]
    table(["outage", "moves", "broken connections"], rows)
    return not any(map(sum, results))


def run_soak(options: Options) -> bool:
    moves = in_parallel([(soak, (options, has_quorum)) for has_quorum in (True, False)])
    table(["moves with a quorum", "without one"], [moves])
    return not any(moves)


def run_many(options: Options) -> bool:
    rows = in_parallel([(cost_of_many, (options,))])[0]
    cells = [[name, f"{frames:.0f}", f"{100 * cpu:.1f} %"] for name, frames, cpu in rows]
    table(["quorum", "frames a second", "CPU"], cells)
    (_, frames, cpu), with_quorum, without = rows
    is_free = with_quorum[1] <= frames + 1 and with_quorum[2] <= cpu * 1.05
    return bool(is_free and without[1] <= 60 and without[2] <= 0.05)


def main() -> int:
    parts = {"faults": run_faults, "outages": run_outages, "soak": run_soak, "many": run_many}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", choices=[*parts, []])
    parser.add_argument("--programs", type=lambda text: pathlib.Path(text).resolve(), required=True)
    parser.add_argument("--logs", required=True)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int)
    parser.add_argument("--only", choices=("quoin", "keepalived"))
    options = parser.parse_args()
    results = [parts[name](options) for name in options.parts or ["faults"]]
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
