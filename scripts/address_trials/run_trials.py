"""The command line of scripts/address-trials."""

import argparse
import signal
import sys
from pathlib import Path

import cluster_kinds
import fault_rounds
import many_addresses
from trial_lab import standing
from verdicts import Violation


def positive(text: str) -> int:
    """A number of rounds."""
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError("takes a whole number from 1 on")
    return int(text)


def arguments() -> argparse.Namespace:
    """What was asked for."""
    parser = argparse.ArgumentParser(prog="scripts/address-trials")
    parser.add_argument("--programs", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--data", type=Path, required=True, help=argparse.SUPPRESS)
    trials = parser.add_subparsers(dest="trial", required=True)
    kinds = trials.add_parser("kinds")
    kinds.add_argument("--kind", action="append", choices=cluster_kinds.KINDS)
    faults = trials.add_parser("faults")
    faults.add_argument("--kind", action="append", choices=fault_rounds.KINDS)
    faults.add_argument("--rounds", type=positive, default=10)
    trials.add_parser("many").add_argument("--rounds", type=positive, default=5)
    return parser.parse_args()


def main() -> None:
    """Runs one trial in a lab of its own."""
    asked = arguments()
    # The lab is taken away however this ends.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    # The observer is a thread, and must not wait for its turn.
    sys.setswitchinterval(0.0005)
    try:
        with standing(asked.programs, asked.data) as lab:
            if asked.trial == "kinds":
                cluster_kinds.run(lab, asked.kind or list(cluster_kinds.KINDS))
            elif asked.trial == "faults":
                fault_rounds.run(lab, asked.kind or list(fault_rounds.KINDS), asked.rounds)
            else:
                many_addresses.run(lab, asked.rounds)
    except Violation as violation:
        sys.exit(f"FAILED: {violation}")
    print("passed; no address ever had two holders")


if __name__ == "__main__":
    main()
