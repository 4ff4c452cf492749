"""Runs the cells, each in a process of its own. scripts/bench/degraded describes the options."""

import argparse
import contextlib
import dataclasses
import fnmatch
import json
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import sick_cell
import sick_table
from sick_cell import Cell, Outcome
from sick_hardware import Hardware
from sick_systems import Etcd, Quoin

_CELL_SECONDS = 600


def _parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="degraded")
    for name in ("--programs", "--etcd", "--devices", "--logs", "--page"):
        parser.add_argument(name, type=Path)
    parser.add_argument("--cells", default="*")
    parser.add_argument("--only", choices=("quoin", "etcd"))
    parser.add_argument("--jobs", type=int, default=4)
    parser.add_argument("--outcomes", action="store_true")
    parser.add_argument("--child", action="store_true")
    return parser.parse_args()


def _directory(options: argparse.Namespace, system: str, cell: Cell) -> Path:
    return Path(options.logs / f"{system}-{str(cell).replace('/', '-')}")


def _run_here(options: argparse.Namespace, cell: Cell) -> None:
    directory = _directory(options, options.only, cell)
    with contextlib.ExitStack() as cleanup:
        hardware = Hardware(options.devices, cell.size)
        cleanup.callback(hardware.close)
        is_quoin = options.only == "quoin"
        system = Quoin(options.programs, hardware) if is_quoin else Etcd(options.etcd, hardware)
        try:
            system.start()
            outcome = sick_cell.run(cell, system, hardware, checks_times=not options.outcomes)
            (directory / "outcome.json").write_text(json.dumps(dataclasses.asdict(outcome)))
        finally:
            for log in hardware.backing.glob("cluster/*.log"):
                shutil.copy(log, directory)


def _run_in_child(options: argparse.Namespace, system: str, cell: Cell) -> Outcome:
    directory = _directory(options, system, cell)
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    command = [sys.executable, "-B", *sys.argv, "--child", f"--only={system}", f"--cells={cell}"]
    subprocess.run(command, check=True, timeout=_CELL_SECONDS)
    outcome = Outcome(**json.loads((directory / "outcome.json").read_text()))
    print(f"{system:5} {cell!s:26} {sick_table.describe(cell, outcome)}", flush=True)
    return outcome


def main() -> int:
    options = _parse()
    patterns = options.cells.split(",")
    cells = [c for c in sick_cell.all_cells() if any(fnmatch.fnmatch(str(c), p) for p in patterns)]
    if not cells:
        sys.exit(f"no cell matches {options.cells}; the names are like sync-400/leader/3")
    if options.child:
        _run_here(options, cells[0])
        return 0
    systems = [options.only] if options.only else ["quoin", "etcd"]
    with ThreadPoolExecutor(options.jobs) as pool:
        runs = {
            (system, str(cell)): pool.submit(_run_in_child, options, system, cell)
            for system in systems
            for cell in cells
        }
    results = {name: run.result() for name, run in runs.items()}
    if options.page:
        # The cells that this run left out keep their latest outcome.
        saved = {
            (system, str(cell)): Outcome(
                **json.loads((_directory(options, system, cell) / "outcome.json").read_text())
            )
            for system in ("quoin", "etcd")
            for cell in sick_cell.all_cells()
        }
        version = subprocess.check_output([options.etcd, "--version"], text=True).split()[2]
        sick_table.write(options.page, saved, f"etcd {version}", options.jobs)
    failed = [cell for (system, cell), out in results.items() if system == "quoin" and out.failures]
    if failed:
        print(f"failed: {' '.join(failed)}; see {options.logs}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
