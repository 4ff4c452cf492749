"""Runs the Swift test bundle as many processes, and reports every failure and every skip.

Tests that wait for processes, sockets or timers would time out if they shared a process with tests
that compute, because Swift Testing gives all tests one thread per core. So each target, or each
suite of a large one, gets a process of its own, and the waiting ones get priority.
"""

import argparse
import collections
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
LANDING_LIST = ROOT / "Tests/landing-tests.txt"
# The tests with real processes or network namespaces. Each of their suites is a job.
PROCESS_TESTS = re.compile(
    r"EndToEndTests\.|LiveClusterTests\.|LinuxNetworkTests\.KernelTests/"
    r"|vipguardTests\.(Kernel|Unread)Tests/"
)
COLOR = re.compile(r"\x1b\[[0-9;]*m")
CLOSING_LINE = re.compile(r"Test run with (\d+) tests? in (\d+) suites? passed")
SKIP_LINE = re.compile(r"(?m)^➜ Test (.*?) (?:skipped|was cancelled[^:\n]*)(?:: (.*)|\.)$")
JOB_TIMEOUT_SECONDS = 1800
# At a lower priority, other programs on a busy machine would starve the computing tests.
COMPUTING_NICENESS = 5


@dataclasses.dataclass
class Job:
    """The tests of one process."""

    name: str
    tests: list[str]
    has_processes: bool
    waits: bool
    pattern: str
    skip: list[str]


@dataclasses.dataclass
class Result:
    job: Job
    seconds: float
    cpu_seconds: float
    log: pathlib.Path
    # Why the job failed.
    problem: str | None
    suites: int
    # The name and reason of each skipped test.
    skips: list[tuple[str, str]]


def bundle_command(bundle: pathlib.Path) -> list[str]:
    return [str(bundle), "--testing-library", "swift-testing"]


def landing_tests(tests: list[str]) -> set[str]:
    """The tests that the default run leaves to CI. A pattern that matches nothing is an error."""
    selected: set[str] = set()
    for line in LANDING_LIST.read_text(encoding="utf-8").splitlines():
        pattern, _, reason = line.partition(" # ")
        if not line.strip() or line.startswith("#"):
            continue
        matches = {test for test in tests if re.search(pattern.strip(), test)}
        if not matches or not reason.strip():
            sys.exit(f"error: {LANDING_LIST}: no matching test, or no reason: {line}")
        selected |= matches
    return selected


def has_real_time_suites(target: str) -> bool:
    sources = (ROOT / parent / target for parent in ("Tests", "Jepsen-style/Tests"))
    files = (file for directory in sources for file in directory.rglob("*.swift"))
    return any(b".realTime" in file.read_bytes() for file in files)


def plan(tests: list[str], selected: set[str]) -> list[Job]:
    """Groups the selected tests into jobs, those with the most tests first."""
    groups: dict[str, list[str]] = collections.defaultdict(list)
    for test in tests:
        suite, target = test.rpartition("/")[0], test.partition(".")[0]
        groups[suite if PROCESS_TESTS.match(test) else target].append(test)
    jobs = []
    for name, members in groups.items():
        chosen = [test for test in members if test in selected]
        if not chosen:
            continue
        has_processes = "." in name
        prefix = re.compile(re.escape(name) + "[./]")
        others = sorted({test for test in tests if prefix.match(test)} - set(chosen))
        # Swift Testing is slow to match many patterns, so name the smaller set.
        if len(others) < len(chosen):
            pattern, skip = "^" + prefix.pattern, others
        else:
            pattern, skip = "^(" + "|".join(map(re.escape, chosen)) + ")", []
        waits = has_processes or has_real_time_suites(name)
        jobs.append(Job(name, chosen, has_processes, waits, pattern, skip))
    return sorted(jobs, key=lambda job: -len(job.tests))


class Runner:
    """Runs jobs, with separate limits for those that wait and those that compute."""

    def __init__(self, bundle: pathlib.Path, logs: pathlib.Path) -> None:
        self.bundle = bundle
        self.logs = logs
        self.running: dict[int, tuple[Job, float]] = {}

    def run(self, jobs: list[Job], waiting: int, computing: int) -> list[Result]:
        pending, results = list(jobs), list[Result]()
        try:
            while pending or self.running:
                for job in list(pending):
                    busy = sum(other.waits == job.waits for other, _ in self.running.values())
                    if busy < (waiting if job.waits else computing):
                        pending.remove(job)
                        self.start(job)
                results.append(self.wait())
                report(results[-1], len(results), len(jobs))
        finally:
            for pid in self.running:
                os.killpg(pid, signal.SIGKILL)
        return results

    def log(self, job: Job) -> pathlib.Path:
        return self.logs / (job.name.replace("/", ".") + ".log")

    def start(self, job: Job) -> None:
        # timeout(1) leads a process group of its own, and ends the whole group.
        command = ["timeout", "--signal=KILL", str(JOB_TIMEOUT_SECONDS)]
        command += ["nice", "-n", str(0 if job.waits else COMPUTING_NICENESS)]
        command += [*bundle_command(self.bundle), "--no-parallel", "--filter", job.pattern]
        if job.skip:
            command += ["--skip", "^(" + "|".join(map(re.escape, job.skip)) + ")"]
        environment = {**os.environ, "QUOIN_BIN": str(self.bundle.parent)}
        if job.has_processes:
            # On two cores the default is one I/O thread, which would hide races between them.
            environment.setdefault("QUOIN_IO_THREADS", "3")
        output = [
            (os.POSIX_SPAWN_OPEN, 1, self.log(job), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644),
            (os.POSIX_SPAWN_DUP2, 1, 2),
        ]
        pid = os.posix_spawnp(
            command[0],
            command,
            environment,
            file_actions=output,
            setpgroup=0,
            # Python ignores these two.
            setsigdef=[signal.SIGPIPE, signal.SIGXFSZ],
        )
        self.running[pid] = (job, time.monotonic())

    def wait(self) -> Result:
        pid, status, usage = os.wait4(-1, 0)
        job, began = self.running.pop(pid)
        seconds = time.monotonic() - began
        text = COLOR.sub("", self.log(job).read_text(encoding="utf-8", errors="replace"))
        closing = CLOSING_LINE.search(text)
        problem = None
        if seconds >= JOB_TIMEOUT_SECONDS:
            problem = f"did not end within {JOB_TIMEOUT_SECONDS} s"
        elif status != 0 or not closing:
            problem = f"failed with status {os.waitstatus_to_exitcode(status)}"
        elif int(closing[1]) != len(job.tests):
            problem = f"ran {closing[1]} of its {len(job.tests)} tests"
        skips = [(test, reason or "no reason given") for test, reason in SKIP_LINE.findall(text)]
        cpu_seconds = usage.ru_utime + usage.ru_stime
        suites = int(closing[2]) if closing else 0
        return Result(job, seconds, cpu_seconds, self.log(job), problem, suites, skips)


def report(result: Result, done: int, total: int) -> None:
    verdict = result.problem or f"{len(result.job.tests) - len(result.skips)} passed"
    skipped = f", {len(result.skips)} skipped" if result.skips else ""
    print(f"[{done}/{total}] {result.job.name}: {verdict}{skipped} ({result.seconds:.0f} s)")
    if result.problem:
        print(*result.log.read_text(errors="replace").splitlines()[-200:], sep="\n")


def summary(results: list[Result], seconds: float) -> list[str]:
    """The skipped and the failed tests, and a closing line in Swift Testing's format."""
    lines = [
        f"skipped: {result.job.name} {test}: {reason}"
        for result in results
        for test, reason in result.skips
    ]
    failures = [result for result in results if result.problem]
    for result in failures:
        lines.append(f"{result.job.name} {result.problem}: see {result.log}")
        log = result.log.read_text(errors="replace").splitlines()
        lines += [line[:400] for line in log if "recorded an issue" in line][:5]
    tests = sum(len(result.job.tests) for result in results)
    if failures:
        return [*lines, f"✘ Test run with {tests} tests failed after {seconds:.0f} seconds."]
    tests -= sum(len(result.skips) for result in results)
    suites = sum(result.suites for result in results)
    counts = f"{tests} tests in {suites} suites"
    return [*lines, f"✔ Test run with {counts} passed after {seconds:.0f} seconds."]


def write_times(results: list[Result], path: pathlib.Path) -> None:
    rows = [
        f"{result.seconds:.1f}\t{result.cpu_seconds:.1f}\t{result.job.name}\n"
        for result in sorted(results, key=lambda result: -result.seconds)
    ]
    path.write_text("seconds\tcpu_seconds\tjob\n" + "".join(rows))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bundle", type=pathlib.Path, help="the binaries must be beside it")
    parser.add_argument("logs", type=pathlib.Path, help="a directory for the logs and times.tsv")
    parser.add_argument("--tier", choices=["default", "landing", "all"], default="all")
    parser.add_argument("--kind", choices=["unit", "processes", "all"], default="all")
    parser.add_argument("--serial", action="store_true", help="run one process at a time")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)

    listing = [*bundle_command(options.bundle), "--list-tests"]
    tests = subprocess.run(listing, check=True, stdout=subprocess.PIPE, text=True).stdout.split()
    landing = landing_tests(tests)
    tiers = {"default": set(tests) - landing, "landing": landing, "all": set(tests)}
    jobs = [
        job
        for job in plan(tests, tiers[options.tier])
        if options.kind in ("all", "processes" if job.has_processes else "unit")
    ]
    if not jobs:
        sys.exit("error: no test is selected")
    options.logs.mkdir(parents=True, exist_ok=True)
    runner, began = Runner(options.bundle, options.logs), time.monotonic()
    if options.serial:
        results = runner.run([dataclasses.replace(job, waits=True) for job in jobs], 1, 0)
    else:
        cores = len(os.sched_getaffinity(0))
        results = runner.run(jobs, waiting=min(2 * cores, 8), computing=cores)
    write_times(results, options.logs / "times.tsv")
    lines = summary(results, time.monotonic() - began)
    (options.logs / "summary.txt").write_text("".join(f"{line}\n" for line in lines))
    sys.exit(any(result.problem for result in results))


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
