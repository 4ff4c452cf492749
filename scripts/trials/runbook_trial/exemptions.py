"""Passes a drill's exemptions to faultlab, which has their reasons and ceilings."""

import os
import pathlib
import subprocess

from nspawn import Failed

_ROOT = pathlib.Path(__file__).resolve().parents[3]
FAULTLAB = pathlib.Path(os.environ.get("QUOIN_BIN", _ROOT / ".build/release")) / "faultlab"


def check_exemption(name: str, count: int, opportunities: int) -> None:
    """Prints the count of a case of LiveExemption, and fails if it is above the ceiling."""
    if not FAULTLAB.exists():
        raise Failed(f"{FAULTLAB} is missing: build it, or name its directory in QUOIN_BIN")
    argument = f"{name}={count}/{opportunities}"
    if subprocess.run([FAULTLAB, "exemptions", argument], check=False).returncode != 0:
        raise Failed(f"faultlab exemptions rejects {argument}")
