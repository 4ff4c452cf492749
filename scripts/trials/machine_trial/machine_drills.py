"""Runs one drill of scripts/trials/machines."""

import argparse
import pathlib
import sys
import time

from cold_site import ColdSiteDrill
from guest import Unmet, prepare_network
from kernel_drill import KernelDrill
from nspawn import Failed
from two_machines import TwoMachinesDrill


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("drill")
    for name in ("programs", "image", "package", "work"):
        parser.add_argument(f"--{name}", type=pathlib.Path, required=True)
    options = parser.parse_args()
    prepare_network()
    kinds: dict[str, type[ColdSiteDrill | TwoMachinesDrill]] = {
        "cold-site": ColdSiteDrill,
        "pair": TwoMachinesDrill,
    }
    kind = kinds.get(options.drill) or KernelDrill
    drill = kind(options.programs, options.image, options.package, options.work)
    started, has_failed = time.monotonic(), False
    for step in drill.steps():
        try:
            print(f"{step()} ({time.monotonic() - started:.0f} s)")
        except (Failed, OSError) as error:
            print(f"FAILED: {error}")
            has_failed = True
            for guest in drill.guests:
                guest.save_journal()
            if not isinstance(error, Unmet):
                break
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
