"""Checks that an import has every key and lease of its source, and then runs the round trip."""

import argparse
import contextlib
import json
import random
import signal
import time
from pathlib import Path
from typing import Any

from copy_command import Copy, copying, require
from json_gateway import HOST, Gateway, Message, encode
from lease_workload import SHORT_TTLS, Workload, repeating
from local_servers import servers
from round_trip import round_trip

_SCENARIOS = ("repeated", "undisturbed", "frozen")
_ALL_KEYS = {"key": encode(b"\0"), "range_end": encode(b"\0")}
_OWN_KEY = encode(b"only in Quoin")
_FOLLOW_SECONDS = 12
_SMALL_KEYS = 2000


def call(server: Gateway, path: str, request: Message) -> Message:
    # A server closes a connection that has been idle.
    server.connection.close()
    response = server.call(path, request)
    require("error" not in response, f"{path} on port {server.port}: {response}")
    return response


def keys(server: Gateway, revision: int = 0) -> dict[str, Message]:
    """Without the modification revisions, which an import does not keep."""
    items = call(server, "kv/range", _ALL_KEYS | {"revision": revision}).get("kvs", [])
    return {item["key"]: item | {"mod_revision": None} for item in items}


def lease_ids(server: Gateway) -> set[int]:
    return {int(lease["ID"]) for lease in call(server, "lease/leases", {}).get("leases", [])}


def quoin_leases(quoin: Gateway) -> dict[int, int]:
    """The TTLs in seconds, by unsigned ID. Paging is much faster than a request for each lease."""
    found: dict[int, int] = {}
    while True:
        quoin.connection.request("GET", "/v1/leases" + (f"?after={max(found)}" if found else ""))
        page: Any = json.load(quoin.connection.getresponse())
        found |= {lease["lease"]: lease["ttl_ms"] // 1000 for lease in page["leases"]}
        if not page["more"]:
            return found


def importing(
    kvctl: Path, etcd: Gateway, quoin: Gateway, *options: str
) -> contextlib.AbstractContextManager[Copy]:
    endpoints = [f"--from-etcd={HOST}:{etcd.port}", f"--endpoints={HOST}:{quoin.port}"]
    return copying(kvctl, "import", *endpoints, *options)


def check_keys(copied: dict[str, Message], etcd: Gateway, revision: int) -> None:
    """Every key that etcd had at the revision, and still has unchanged, must have been copied."""
    claimed, current = keys(etcd, revision), keys(etcd)
    kept = [key for key, item in claimed.items() if current.get(key) == item]
    wrong = [key for key in kept if copied.get(key) != claimed[key]]
    require(not wrong, f"{len(wrong)} of {len(kept)} keys are missing or differ: {wrong[:3]}")


def check_cutover(etcd: Gateway, quoin: Gateway, revision: int, own_keys: set[str]) -> int:
    """Returns how many leases were compared. Quoin is read first, because nobody renews there."""
    copied, leases = keys(quoin), quoin_leases(quoin)
    check_keys(copied, etcd, revision)
    extra = copied.keys() - keys(etcd, revision).keys()
    require(extra == own_keys, f"only Quoin has {sorted(extra)[:3]}, expected {own_keys}")
    compared = 0
    for lease in lease_ids(etcd):
        if ttl := etcd.call("lease/timetolive", {"ID": lease}).get("grantedTTL"):
            found = leases.get(lease % 2**64)
            require(found == int(ttl), f"lease {lease} has TTL {ttl} in etcd, {found} in Quoin")
            compared += 1
    return compared


def run_seed(seed: int, etcd: Gateway, quoin: Gateway, kvctl: Path, leases: int) -> None:
    scenario = _SCENARIOS[seed % len(_SCENARIOS)]
    print(f"seed {seed} ({scenario}): ", end="", flush=True)
    workload = Workload(seed, Gateway(etcd.port))
    call(quoin, "kv/put", {"key": _OWN_KEY})
    with contextlib.ExitStack() as stack, contextlib.ExitStack() as writers:
        stack.enter_context(repeating(workload.keep_alive, pause=0.5))
        workload.populate(leases)
        writers.enter_context(repeating(workload.step, pause=0.005))
        if scenario == "repeated":
            with importing(kvctl, etcd, quoin) as first:
                revision = first.finish()
                check_keys(keys(quoin), etcd, revision)
        options = ["--follow", *(["--prune"] if scenario == "repeated" else [])]
        run = stack.enter_context(importing(kvctl, etcd, quoin, *options))
        if scenario == "frozen":
            counting = _ALL_KEYS | {"count_only": True}
            run.wait_until(lambda: int(call(quoin, "kv/range", counting)["count"]) > 1)
            run.freeze(max(SHORT_TTLS) + 1)
        run.wait_until(lambda: "copied" in run.output)
        time.sleep(random.Random(seed).uniform(0.5, 1) * _FOLLOW_SECONDS)
        if scenario == "frozen":
            run.freeze(max(SHORT_TTLS) + 1)
        # Abandoned leases go on expiring while the import finishes.
        writers.close()
        run.process.send_signal(signal.SIGINT)
        own_keys = set() if scenario == "repeated" else {_OWN_KEY}
        compared = check_cutover(etcd, quoin, run.finish(), own_keys)
        require("'only in Quoin'" in run.output or not own_keys, f"no warning:\n{run.output}")
    require(compared > leases // 2, f"only {compared} leases survived in etcd; is it overloaded?")
    print(f"{compared} leases and their keys match after {workload.steps} random steps")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=6)
    parser.add_argument("--from", dest="first", type=int, default=1)
    parser.add_argument("--leases", type=int, default=3000)
    parser.add_argument("--keys", type=int, default=100_000)
    parser.add_argument("--pause", type=float, default=10)
    parser.add_argument("--etcd", type=Path, required=True)
    parser.add_argument("--programs", type=Path, required=True)
    options = parser.parse_args()
    for seed in range(options.first, options.first + options.seeds):
        with servers(options.etcd, options.programs, follower=seed % 2 == 1) as (etcd, quoin):
            run_seed(seed, etcd, quoin, options.programs / "kvctl", options.leases)
    if options.keys:
        for count, reuses in (options.keys, False), (min(options.keys, _SMALL_KEYS), True):
            round_trip(options.etcd, options.programs, count, options.pause, reuses_etcd=reuses)


if __name__ == "__main__":
    main()
