"""Counts under a lock while the counter that holds it is frozen for longer than its lease lives.

Two processes add to one key: take the lock, read the number, write the next one. The write shows
the lock (If-Lock), so the cluster refuses a holder that was frozen in between and has lost it.
The sum must then be what both believe to have added, to the last one.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request
from typing import Any

_TTL_SECONDS = 1
# What a slow machine may take for an election, or to wake somebody up.
_PATIENCE_SECONDS = 60
_REFUSED = 412
# A freeze can miss the time between the read and the write.
_EXTRA_ROUNDS = 30


def ask(
    cluster: str, method: str, path: str, body: str | None = None, **headers: str
) -> tuple[int, Any]:
    """The status and the JSON of the answer."""
    names = {name.replace("_", "-"): value for name, value in headers.items()}
    data = None if body is None else body.encode()
    request = urllib.request.Request(
        f"http://{cluster}/v1/{path}", data=data, headers=names, method=method
    )
    try:
        with urllib.request.urlopen(request, timeout=_PATIENCE_SECONDS) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def count(cluster: str) -> None:
    """One of the two: adds until it is told to end, then says what it did."""
    done = refused = 0
    told: list[int] = []
    signal.signal(signal.SIGTERM, lambda number, _: told.append(number))
    while not told:
        wish = {"ttl": f"{_TTL_SECONDS}s", "wait": "30s", "value": str(os.getpid())}
        status, lock = ask(cluster, "POST", "locks/counter", json.dumps(wish))
        if status != 200:
            continue
        status, found = ask(cluster, "GET", "kv/counted")
        number = int(found["value"]) if status == 200 else 0
        # Time to be frozen in.
        time.sleep(0.05)
        proof = f"counter@{lock['token']}"
        status, _ = ask(cluster, "PUT", "kv/counted", str(number + 1), If_Lock=proof)
        if status == 200:
            done += 1
        elif status == _REFUSED:
            refused += 1
            ask(cluster, "PUT", "kv/counted-late", "")
        else:
            sys.exit(f"error: a write was answered {status}: nobody can say what became of it")
        ask(cluster, "DELETE", f"locks/counter?token={lock['token']}")
    print(done, refused)


def holder(cluster: str) -> int | None:
    """The process that has the lock."""
    _, queue = ask(cluster, "GET", "locks/counter")
    return int(queue["holders"][0]["value"]) if queue["holders"] else None


def freeze_holder(cluster: str) -> None:
    """Stops whoever has the lock until another one has it, and lets it go on."""
    end = time.monotonic() + _PATIENCE_SECONDS
    while (frozen := holder(cluster)) is None:
        if time.monotonic() > end:
            sys.exit("error: nobody takes the lock")
    os.kill(frozen, signal.SIGSTOP)
    try:
        # It may have given the lock back before it stopped; then it is frozen without it.
        while holder(cluster) in (frozen, None):
            if time.monotonic() > end:
                sys.exit("error: the lock of a frozen holder never ended")
            time.sleep(0.05)
        time.sleep(0.1)
    finally:
        os.kill(frozen, signal.SIGCONT)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--cluster", default="127.0.0.100:7379", help="host:port")
    parser.add_argument("--rounds", type=int, default=100, help="how often a holder is frozen")
    parser.add_argument("--count", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.count:
        count(options.cluster)
        return
    ask(options.cluster, "PUT", "kv/counted", "0")
    ask(options.cluster, "DELETE", "kv/counted-late")
    command = [sys.executable, __file__, "--cluster", options.cluster, "--count"]
    counters = [
        subprocess.Popen(command, stdout=subprocess.PIPE, text=True) for _ in range(2)
    ]
    try:
        rounds = 0
        while rounds < options.rounds or ask(options.cluster, "GET", "kv/counted-late")[0] != 200:
            if rounds == options.rounds + _EXTRA_ROUNDS:
                sys.exit(f"error: no late write was refused in {rounds} rounds")
            freeze_holder(options.cluster)
            rounds += 1
        for counter in counters:
            counter.terminate()
        said = [counter.communicate(timeout=_PATIENCE_SECONDS)[0].split() for counter in counters]
    finally:
        for counter in counters:
            counter.kill()
    done, refused = (sum(int(words[place]) for words in said) for place in range(2))
    _, found = ask(options.cluster, "GET", "kv/counted")
    print(
        f"{rounds} times frozen: {done} added, the key says {found['value']}; "
        f"{refused} late writes were refused"
    )
    if int(found["value"]) != done:
        sys.exit("error: the count is not exact")


if __name__ == "__main__":
    main()
