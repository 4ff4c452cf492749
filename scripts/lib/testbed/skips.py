"""The Python counterpart of `report_skip` in common.sh."""

import os


def report_skip(what: str) -> None:
    """Reports a check that did not run. scripts/test repeats these lines at its end."""
    print(f"skipped: {what}", flush=True)
    with open(os.environ.get("QUOIN_SKIP_LOG", os.devnull), "a", encoding="utf-8") as log:
        print(f"skipped: {what}", file=log)
    if os.environ.get("CI"):
        raise RuntimeError("CI allows no skipped part")
