"""Runs the seeds and prints the differences. scripts/trials/etcd-differential lists the options."""

import argparse
import http.client
import signal
import sys
from collections import defaultdict
from pathlib import Path

from local_servers import servers
from seed_run import Diverged, SeedRun


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/trials/etcd-differential", allow_abbrev=False)
    parser.add_argument("--etcd", type=Path, required=True)
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--seeds", type=int, default=6)
    parser.add_argument("--from", dest="first", type=int, default=1)
    parser.add_argument("--steps", type=int, default=1000)
    parser.add_argument("--keep-going", action="store_true")
    options = parser.parse_args()
    if options.seeds < 1 or options.steps < 1:
        parser.error("--seeds and --steps must be at least 1")
    for binary in (options.etcd, options.programs / "kvctl", options.programs / "kvnode"):
        if not binary.is_file():
            parser.error(f"{binary} is not a file")
    # Unwinding stops the servers.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    differences: dict[str, list[str]] = defaultdict(list)

    def report(kind: str, description: str) -> None:
        if not options.keep_going:
            sys.exit(f"{description}\nRerun it with --seeds 1 --from SEED.")
        differences[kind].append(description)

    for seed in range(options.first, options.first + options.seeds):
        with servers(options.etcd, options.programs, follower=seed % 2 == 1) as (etcd, quoin):
            run = SeedRun(seed, etcd, quoin, report)
            try:
                run.run(options.steps)
            except Diverged:
                print(f"seed {seed}: the stores diverged at step {run.step}")
            except (OSError, ValueError, http.client.HTTPException) as error:
                where = f"seed {seed}, step {run.step}"
                report("no valid response", f"{where}: {error!r}\n  last request: {run.pending}")
        known = "".join(f"; {count} × {row}" for row, count in sorted(run.known.items()))
        print(f"seed {seed}: compared {run.compared} responses{known}", flush=True)
    for kind, examples in sorted(differences.items()):
        print(f"\n{len(examples)} × {kind}\n{min(examples, key=len)}")
    print(f"\n{len(differences)} kinds of unexpected difference")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())
