"""Runs the steps of one seed on both systems."""

import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass

import known_differences
from json_gateway import Gateway, Message, WatchStream, encode
from random_requests import EVERYTHING, Generator, prefix
from response_comparison import abbreviate, first_difference, kind_of, normalize

# Called with a difference's kind and its description.
Reporter = Callable[[str, str], None]


class Diverged(Exception):
    """The stores differ, so later differences of this seed would only be consequences."""


@dataclass
class Watch:
    request: Message
    marker: Message
    streams: list[WatchStream]


class SeedRun:
    def __init__(self, seed: int, etcd: Gateway, quoin: Gateway, report: Reporter) -> None:
        self.seed, self.etcd, self.quoin, self.report = seed, etcd, quoin, report
        self.generator = Generator(seed)
        self.step = 0
        self.compared = 0
        self.pending = ""
        self.known: Counter[str] = Counter()
        self.compacted_at_zero = False
        self.watches: list[Watch] = []
        self.renewed: dict[int, float] = {}

    def run(self, steps: int) -> None:
        g = self.generator
        # Before 3.6, etcd does not validate sort options, and an unknown target crashes it.
        version = self.etcd.call("maintenance/status", {})["version"]
        validates_sort = not version.startswith(("3.4.", "3.5."))
        actions: list[tuple[float, Callable[[], object]]] = [
            (22, lambda: self.call("kv/range", g.range())),
            (22, lambda: self.call("kv/put", g.put())),
            (4, lambda: self.call("kv/deleterange", g.delete())),
            (22, lambda: self.call("kv/txn", g.transaction())),
            (6, lambda: self.call("kv/txn", g.transaction(read_only=True))),
            (4, lambda: self.call(*g.invalid(validates_sort))),
            # Minutes apart, so that nothing expires and the order of expiry is not a race.
            (4, lambda: self.grant(g.lease(), 3600 + 600 * g.random.randrange(9))),
            (1, lambda: self.call("lease/revoke", {"ID": g.lease()})),
            (1, lambda: self.call("lease/keepalive", {"ID": g.lease()})),
            (3, lambda: self.call("lease/timetolive", {"ID": g.lease()} | g.some(0.7, keys=True))),
            (1, lambda: self.call("lease/leases", {})),
            (2, lambda: self.call("maintenance/hashkv", g.hash_request())),
            (2, self.open_watch),
            (0.7, self.compact),
            (0.3, self.short_lease),
            (0.4, self.many_keys),
            (0.07, self.large_values),
        ]
        weights = [weight for weight, _ in actions]
        try:
            while self.step < steps:
                self.step += 1
                g.random.choices(actions, weights)[0][1]()
            self.check_watches()
            self.call("kv/range", EVERYTHING)
        finally:
            while self.watches:
                self.close_watch(self.watches[0])

    def compare(self, path: str, request: Message, etcd: Message, quoin: Message) -> bool:
        self.compared += 1
        etcd, quoin = normalize(path, request, etcd), normalize(path, request, quoin)
        if etcd == quoin:
            return True
        where, left, right = first_difference(etcd, quoin)
        self.report(
            kind_of(path, etcd, quoin),
            f"seed {self.seed}, step {self.step}: /v3/{path}\n"
            f"  request: {abbreviate(request)}\n"
            f"  etcd:    {abbreviate(etcd)}\n"
            f"  Quoin:   {abbreviate(quoin)}\n"
            f"  at {'.'.join(map(str, where))}: {abbreviate(left)} != {abbreviate(right)}",
        )
        return False

    def call(self, path: str, request: Message) -> Message:
        """Compares the two responses and returns etcd's."""
        began = time.monotonic()
        if path in ("kv/range", "kv/txn") and "serializable" in str(request):
            # A follower may lag behind a write that it acknowledged, until a linearizable read.
            self.quoin.call("kv/range", EVERYTHING | {"count_only": True})
        self.pending = f"Quoin, /v3/{path} {abbreviate(request)}"
        quoin = self.quoin.call(path, request)
        if row := known_differences.documented_response(path, request, quoin):
            self.known[row] += 1
            return quoin
        self.pending = self.pending.replace("Quoin", "etcd", 1)
        etcd = self.etcd.call(path, known_differences.request_for_etcd(path, request))
        etcd = known_differences.expected_response(path, request, etcd)
        if known_differences.reports_another_error(request, etcd, quoin):
            self.known["a request with several errors"] += 1
            return etcd
        if path == "kv/compaction" and request.get("revision") == 0 and "error" not in etcd:
            self.compacted_at_zero = True
        # Row "Hash, HashKV": etcd then reports 0, or the -1 that it cached for revision 0.
        stale = self.compacted_at_zero and etcd.get("compact_revision", "0") in ("0", "-1")
        if stale and path == "maintenance/hashkv" and "compact_revision" in quoin:
            etcd["compact_revision"] = quoin["compact_revision"]
        if path in ("lease/grant", "lease/keepalive") and "error" not in etcd:
            self.renewed[request["ID"]] = began
        if path == "lease/timetolive" and "grantedTTL" in etcd:
            granted = int(etcd["grantedTTL"])
            lowest = int(granted - (time.monotonic() - self.renewed[request["ID"]]))
            for response in (etcd, quoin):
                if lowest <= int(response.get("TTL", 0)) < granted:
                    response["TTL"] = "grantedTTL less the elapsed time, rounded down"
        if not self.compare(path, request, etcd, quoin):
            self.require_equal_stores()
        if revision := etcd.get("header", {}).get("revision"):
            self.generator.revision = int(revision)
        return etcd

    def require_equal_stores(self) -> None:
        etcd, quoin = (
            normalize("kv/range", EVERYTHING, gateway.call("kv/range", EVERYTHING))
            for gateway in (self.etcd, self.quoin)
        )
        if etcd != quoin:
            raise Diverged

    def grant(self, lease: int, ttl: int) -> None:
        self.call("lease/grant", {"ID": lease, "TTL": ttl})

    def short_lease(self) -> None:
        self.grant(77, self.generator.random.choice([-1, 0, 1, 2]))
        # Not compared: on a stalled machine the lease may have expired.
        for gateway in (self.quoin, self.etcd):
            gateway.call("lease/revoke", {"ID": 77})

    def compact(self) -> None:
        # Whether a lagging watch survives a compaction is a race.
        self.check_watches()
        g = self.generator
        revision = g.any_revision()
        response = self.call("kv/compaction", {"revision": revision} | g.some(0.5, physical=True))
        if "error" not in response:
            g.compactions.append(max(0, revision))

    def many_keys(self) -> None:
        """Deletes more keys at once than a transaction may have operations."""
        for first in (0, 128):
            self.call("kv/txn", self.generator.many_puts(first))
        for _ in range(3):
            self.call("kv/range", self.generator.range() | prefix(b"m/"))
        self.delete_prefix(b"m/")

    def large_values(self) -> None:
        """Exceeds the 4 MiB of results that Quoin's store returns with a write."""
        for number in range(5):
            self.call("kv/put", self.generator.large_put(number))
        self.call("kv/range", prefix(b"large/"))
        self.delete_prefix(b"large/")

    def delete_prefix(self, key: bytes) -> None:
        g = self.generator
        delete = prefix(key) | g.some(0.7, prev_kv=True)
        if g.chance(0.4):
            self.call("kv/deleterange", delete)
            return
        read = {"request_range": prefix(key)}
        put = {"request_put": {"key": encode(b"z")}}
        operations = [read, {"request_delete_range": delete}, read, put]
        g.random.shuffle(operations)
        self.call("kv/txn", {"success": operations})

    def open_watch(self) -> None:
        if len(self.watches) == 3:
            self.check_watch(self.watches[0])
        if len(self.watches) == 3:
            self.close_watch(self.watches[0])
        request, marker = self.generator.watch()
        self.pending = f"/v3/watch {abbreviate(request)}"
        streams = [WatchStream(gateway.port, request) for gateway in (self.etcd, self.quoin)]
        watch = Watch(request, marker, streams)
        self.watches.append(watch)
        etcd, quoin = (stream.next() for stream in streams)
        same = self.compare("watch", request, etcd, quoin)
        if not same or etcd.get("canceled") or not marker:
            self.close_watch(watch)

    def check_watches(self) -> None:
        for watch in list(self.watches):
            self.check_watch(watch)

    def check_watch(self, watch: Watch) -> None:
        """Ends the expected events with one that passes the filter, so no timeout is needed."""
        self.call("kv/put", watch.marker)
        if watch.request.get("filters") == ["NOPUT"]:
            self.call("kv/deleterange", watch.marker)
        etcd, quoin = (stream.events_through(self.generator.revision) for stream in watch.streams)
        for result in (etcd, quoin):
            if isinstance(result.get("ended"), dict):
                result["ended"] = normalize("watch", watch.request, result["ended"])
        self.compare("watch", watch.request, etcd, quoin)
        if "ended" in etcd or "ended" in quoin:
            self.close_watch(watch)

    def close_watch(self, watch: Watch) -> None:
        self.watches.remove(watch)
        for stream in watch.streams:
            stream.close()
