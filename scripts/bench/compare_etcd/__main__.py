"""Drives the systems in turn; scripts/bench/compare-etcd installs and builds, then runs this."""

import argparse
import contextlib
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

import machine
import page
import plan
import preloads
import table
from cluster import Cluster
from etcd import Etcd
from loading import load, small
from measures import Setting
from quoin import Quoin
from results import Results


def _place(text):
    """A path that holds wherever a process is started."""
    return pathlib.Path(text).resolve()


def _systems(text: str) -> list[str]:
    names = text.split(",")
    if not set(names) <= set(plan.SYSTEMS):
        raise argparse.ArgumentTypeError(f"choose from {', '.join(plan.SYSTEMS)}")
    return names


def arguments():
    parser = argparse.ArgumentParser(prog="scripts/bench/compare-etcd", add_help=False)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--soak-seconds", type=int, default=600)
    parser.add_argument("--kubernetes-seconds", type=int, default=600)
    parser.add_argument("--kubernetes-objects", type=int, default=150_000)
    parser.add_argument("--rows", default="")
    parser.add_argument("--only", type=_systems)
    parser.add_argument("--baseline", type=_place)
    parser.add_argument("--insecure", action="store_true")
    parser.add_argument("--stop-cleanly", action="store_true")
    parser.add_argument("--io-threads", type=int)
    parser.add_argument("--storm-clients", type=int, default=10_000)
    parser.add_argument("--storm-seconds", type=int, default=30)
    parser.add_argument("--continue", dest="continued", action="store_true")
    parser.add_argument("--touch-memory", type=int, default=0, metavar="GIB")
    parser.add_argument("--page", type=pathlib.Path)
    parser.add_argument("--ports", type=int, default=24000)
    parser.add_argument("--data", type=_place, required=True)
    parser.add_argument("--results", type=pathlib.Path, required=True)
    parser.add_argument("--etcd", type=_place)
    parser.add_argument("--generator", type=_place)
    parser.add_argument("--programs", type=_place)
    parser.add_argument("--commit", default="unknown")
    parser.add_argument("--check-options", action="store_true")
    return parser.parse_args()


class Comparison:
    """One run: every stage in every round, the systems taking turns at going first."""

    def __init__(self, options, directory, results):
        self._options = options
        self._directory = directory
        self._results = results

    def run(self, stages):
        rounds = range(self._options.rounds)
        for number in rounds:
            for stage in self._taking_turns(stages):
                if not stage.once and not (stage.single_round and number):
                    for system in self._turn(stage):
                        self._measure(stage, system, range(number, number + 1))
        for stage in stages:
            if stage.once and rounds:
                for system in self._turn(stage):
                    self._measure(stage, system, rounds)

    def _taking_turns(self, stages):
        """Stages of one name are compared with each other (three nodes and five, with LZ4 and
        without), so they change their order with every round, too."""
        names = dict.fromkeys(stage.name for stage in stages)
        for name in names:
            alike = [stage for stage in stages if stage.name == name]
            before = self._results.rounds(plan.QUOIN, alike[0].measures[0].name)
            yield from alike if before % 2 == 0 else reversed(alike)

    def _turn(self, stage: plan.Stage) -> list[str]:
        """The order rotates with every round, also from one run to its continuation."""
        systems = self._options.only
        before = max(self._results.rounds(system, stage.measures[0].name) for system in systems)
        first = before % len(systems)
        return systems[first:] + systems[:first]

    def _measure(self, stage: plan.Stage, system: str, rounds: range) -> None:
        """A measure that fails is recorded as aborted, and the rest get a new cluster."""
        pending = [
            measure
            for number in rounds
            for measure in stage.measures
            if system in measure.systems and (number == rounds[0] or not measure.first_only)
        ]
        while pending:
            began = time.monotonic()
            started = False
            try:
                with self._cluster(stage, system) as cluster:
                    started = True
                    while pending:
                        self._record(stage, pending[0], system, cluster)
                        del pending[0]
            except Exception as error:
                say(f"ABORTED on {system}: {error!r}")
                lost = 1 if started else len(pending)
                for measure in pending[:lost]:
                    self._results.add_error(measure.name, system, repr(error))
                del pending[:lost]
            machine.settle_disk(self._directory)
            say(f"round {rounds[-1] + 1}, {system}, {stage.name}: {time.monotonic() - began:.0f} s")

    def _record(
        self, stage: plan.Stage, measure: plan.Measure, system: str, cluster: Cluster
    ) -> None:
        options = self._options
        setting = Setting(
            options.seconds, options.soak_seconds, stage.keys, options.generator,
            options.kubernetes_seconds, options.kubernetes_objects,
            options.storm_clients, options.storm_seconds,
        )  # fmt: skip
        cluster.check_alive()
        began = time.monotonic()
        page_ns = options.touch_memory and machine.touch_memory(options.touch_memory)
        figures = measure.run(cluster, setting)
        if page_ns:
            figures["page_ns"] = page_ns
        self._results.add(measure.name, system, figures)
        shown = ", ".join(f"{name} {table.number(value)}" for name, value in figures.items())
        say(f"{system}, {measure.name} ({time.monotonic() - began:.1f} s): {shown}")

    @contextlib.contextmanager
    def _cluster(self, stage: plan.Stage, system: str) -> Iterator[Cluster]:
        """A running cluster, the only one while it runs; gone afterwards."""
        options = self._options
        secure = not options.insecure
        cluster: Cluster
        if system == plan.ETCD:
            cluster = Etcd(self._directory, stage.nodes, options.ports + 100, options.etcd, secure)
        else:
            preload = stage.preload and preloads.build(stage.preload, self._directory)
            programs = options.programs if system == plan.QUOIN else options.baseline
            environment = dict(stage.environment)
            if options.io_threads is not None and system == plan.QUOIN:
                environment["QUOIN_IO_THREADS"] = str(options.io_threads)
            cluster = Quoin(
                self._directory, stage.nodes, options.ports, programs, preload, environment, secure
            )
        try:
            cluster.start()
            if stage.keys:
                load(options.generator, cluster, small(stage.keys))
                machine.settle()
            yield cluster
            if options.stop_cleanly:
                cluster.stop()
        except Exception:
            # The logs are deleted with the data.
            for node in cluster.nodes:
                if node.process:
                    say(f"end of the log of {system}'s node {node.number}:\n{node.log_tail()}")
            raise
        finally:
            cluster.remove()


def say(words):
    print(f"==> {time.strftime('%H:%M:%S')} {words}", file=sys.stderr, flush=True)


def all_addresses(base):
    numbers = range(1, 8)
    ours = [("127.0.0.100", base)]
    for offset in (0, 10, 100, 110):
        ours += [("127.0.0.1", base + offset + number) for number in numbers]
    return ours


def describe(options: argparse.Namespace) -> dict[str, object]:
    commit = machine.commit_of(options.programs) or options.commit
    facts = machine.facts(options.data, options.etcd, commit)
    if options.baseline:
        facts["baseline"] = machine.commit_of(options.baseline) or "baseline"
    threads = options.io_threads
    return facts | {
        "seconds": options.seconds,
        "security": "no TLS or authentication" if options.insecure else "TLS and authentication",
        "threads": "default settings" if threads is None else f"`io.threads: {threads}`",
    }


def checked_stages(options: argparse.Namespace) -> list[plan.Stage]:
    """Checks what needs no build or download, and returns the chosen stages."""
    stages: list[plan.Stage] = plan.chosen([name for name in options.rows.split(",") if name])
    if options.touch_memory < 0:
        raise machine.Unsuitable("--touch-memory takes GiB, 0 or more")
    if min(options.kubernetes_seconds, options.kubernetes_objects) < 1:
        raise machine.Unsuitable("--kubernetes-seconds and --kubernetes-objects must be positive")
    if min(options.seconds, options.storm_seconds, options.storm_clients // 2) < 1:
        raise machine.Unsuitable("durations must be positive, and --storm-clients at least 2")
    if plan.BASELINE in (options.only or ()) and not options.baseline:
        raise machine.Unsuitable("--only baseline needs --baseline DIR")
    for directory in filter(None, (options.programs, options.baseline)):
        for name in ("kvnode", "kvctl"):
            if not (directory / name).is_file():
                raise machine.Unsuitable(f"{directory} has no {name}")
    return stages


def measure(options: argparse.Namespace) -> int:
    """Returns the number of measures that this run aborted."""
    stages = checked_stages(options)
    if options.only is None:
        options.only = [name for name in plan.SYSTEMS if name != plan.BASELINE or options.baseline]
    if plan.ETCD not in options.only:
        options.etcd = None
    elif options.etcd.is_dir():
        options.etcd /= "etcd"
    if options.etcd and not options.etcd.is_file():
        raise machine.Unsuitable(f"{options.etcd} does not exist: pass an etcd binary to --etcd")
    if any(stage.name in ("storms", "handover") for stage in stages):
        machine.require_open_files(options.storm_clients)
    options.data.mkdir(parents=True, exist_ok=True)
    machine.require_disk(options.data)
    machine.require_ports(all_addresses(options.ports))
    facts = describe(options)
    results = Results(options.results, fresh=not options.continued)
    results.describe(facts)
    aborted = len(results.aborted())
    with tempfile.TemporaryDirectory(prefix="compare-", dir=options.data) as directory:
        Comparison(options, pathlib.Path(directory), results).run(stages)
    return len(results.aborted()) - aborted


def main() -> None:
    options = arguments()
    if options.check_options:
        checked_stages(options)
        return
    # A stop from outside unwinds like Ctrl-C: clusters end and their data goes.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    # In the background of a script it would be ignored.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    aborted = measure(options) if options.rounds > 0 else 0
    results = Results(options.results, fresh=False)
    if "security" not in results.facts():
        raise machine.Unsuitable(f"{options.results} has no results: run at least one round")
    print(table.text(results))
    if options.page:
        page.write(options.page, results)
        say(f"written: {options.page}")
    if aborted:
        raise RuntimeError(f"some measures were aborted: see {options.results}")


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
    except (RuntimeError, OSError, subprocess.SubprocessError) as error:
        sys.exit(f"error: {error}")
