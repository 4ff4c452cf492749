"""Runs each kind of noisy client beside a victim. See scripts/bench/isolation."""

import argparse
import fnmatch
import json
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

from tenants import NOISY_ADDRESS, PROTOCOLS, SharedCluster
from testbed import network

BASELINE = "well-behaved"
MAX_SLOWDOWN = 5
# The cells that are known to miss it, which docs/reference/PERFORMANCE.md explains.
EXEMPT = {
    "transactions/http1",
    "transactions/http2",
    "transactions/json",
    "large-puts/json",
    "lease-leak/json",
}
MAX_EXEMPT_SLOWDOWN = 12
# These never log in, so they are known by their address.
ANONYMOUS = {"anonymous-uploads", "silent-connections", "wrong-passwords"}
# These run until the memory limit, which is set low so that they reach it soon.
FILLING = {"one-key", "many-keys", "large-puts"}
OPEN_FILES = 4096


@dataclass
class Outcome:
    median: float
    longest: float
    login: float
    rejections: int
    problems: list[str]


@dataclass
class Client:
    name: str
    rejections: int


def heaviest_client(cluster: SharedCluster, expected: str) -> Client:
    """The first client in kvctl usage. On a busy machine, the noisy program may have had too little
    processor time beside the victim, so it gets some seconds alone."""
    deadline = time.monotonic() + 10
    while True:
        first = json.loads(cluster.kvctl("usage", "-o", "json"))["clients"][0]
        client = Client(first.get("user") or first["address"], first["rejections"])
        if client.name == expected or time.monotonic() > deadline:
            return client
        time.sleep(0.5)


def run_cell(options: argparse.Namespace, kind: str, protocol: str) -> Outcome:
    settings = {"QUOIN_MEMORY_LIMIT": "200MiB"} if kind in FILLING else {}
    limit = "prlimit", f"--nofile={OPEN_FILES}"
    paths = options.programs, options.clients, options.data
    noisy_name = NOISY_ADDRESS if kind in ANONYMOUS else "noisy"
    with SharedCluster(*paths, settings, lambda _: limit) as cluster:
        node = cluster.leader_node()
        if options.follower:
            node = cluster.nodes[node.number % len(cluster.nodes)]
        # On another machine, the noisy program would take no processor time from the victim.
        command = ["nice", "-n", "19", *cluster.client(node, protocol, kind)]
        pipe = subprocess.PIPE
        with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True) as noise:
            assert noise.stdout
            if noise.stdout.readline() != "ready\n":
                raise RuntimeError(f"the client {kind} failed over {protocol}")
            time.sleep(1)
            victim = cluster.run_client(node, protocol, f"--duration={options.seconds}s", "victim")
            first = heaviest_client(cluster, noisy_name)
            report = json.loads(noise.communicate()[0])
        cluster.check_alive()
    problems = []
    if victim["failures"]:
        problems.append(f"{victim['failures']} errors, such as {victim['error']}")
    if kind.startswith(BASELINE) and report["failures"]:
        problems.append(f"the load itself had errors, such as {report['error']}")
    if first.name != noisy_name:
        problems.append(f"usage names {first.name}")
    times = victim["median"], victim["longest"], victim["login"]
    return Outcome(*times, first.rejections, problems)


def main() -> int:
    parser = argparse.ArgumentParser()
    for name in "programs", "clients", "data":
        parser.add_argument(f"--{name}", type=Path, required=True)
    parser.add_argument("--cells", default="*")
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--follower", action="store_true")
    parser.add_argument("--outcomes", action="store_true")
    options = parser.parse_args()
    network.isolate()
    kinds = json.loads(subprocess.check_output([options.clients, "kinds"]))
    patterns = options.cells.split(",")
    verdicts = []
    exempted: list[str] = []

    def measure(kind: str, protocol: str, baseline: float | None = None) -> float:
        outcome = run_cell(options, kind, protocol)
        if baseline and outcome.median > MAX_SLOWDOWN * baseline:
            cell = f"{kind}/{protocol}"
            if cell in EXEMPT and outcome.median <= MAX_EXEMPT_SLOWDOWN * baseline:
                exempted.append(cell)
            else:
                outcome.problems.append("too slow")
        verdicts.append(not outcome.problems)
        ratio = f"{outcome.median / baseline:.1f}" if baseline else ""
        print(
            f"{kind + '/' + protocol:32}{outcome.median * 1000:7.1f} ms{ratio:>7}"
            f"{outcome.longest * 1000:7.0f} ms{outcome.login * 1000:7.0f} ms"
            f"{outcome.rejections:12}  {'; '.join(outcome.problems)}",
            flush=True,
        )
        return outcome.median

    print(f"{'':32}{'median':>10}{'ratio':>7}{'longest':>10}{'login':>10}{'rejections':>12}")
    for protocol in PROTOCOLS:
        baselines: dict[str, float] = {}
        for kind in kinds:
            is_chosen = any(fnmatch.fnmatch(f"{kind}/{protocol}", text) for text in patterns)
            if not is_chosen or kind.startswith(BASELINE):
                continue
            equal = f"{BASELINE}-{kind}" if f"{BASELINE}-{kind}" in kinds else BASELINE
            if equal not in baselines and not options.outcomes:
                baselines[equal] = measure(equal, protocol)
            measure(kind, protocol, baselines.get(equal))
    print(f"{sum(verdicts)} of {len(verdicts)} cells passed, {len(exempted)} as exempt: {exempted}")
    return 0 if verdicts and all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
