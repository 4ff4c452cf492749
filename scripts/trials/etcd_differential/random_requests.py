"""Generates requests from a seed and the store's current revision."""

import random

from json_gateway import Message, contains, encode, key_of

# Few keys, so that requests collide; bytes that break text handling or a signed comparison.
KEYS = [b"a", b"a/", b"a/1", b"a/2", b"a/10", b"a\0", b"a\xff", b"b", b"b/ %?", b"c", b"m/007"]
KEYS += ["é".encode(), b"\0", b"\x7f", b"\x80\xfe", b"\xff", b"\xff\xff"]
VALUES = [b"", b"0", b"1", b"10", b"x", b"\0", b"\xff\xfe"]
LEASES = [1, 2, 3, 2**40, 2**63 - 1, -7]
EVERYTHING = {"key": encode(b"\0"), "range_end": encode(b"\0")}
OPERANDS = {
    "VERSION": "version",
    "CREATE": "create_revision",
    "MOD": "mod_revision",
    "VALUE": "value",
    "LEASE": "lease",
}


def prefix(key: bytes) -> Message:
    stem = key.rstrip(b"\xff")
    end = stem[:-1] + bytes([stem[-1] + 1]) if stem else b"\0"
    return {"key": encode(key), "range_end": encode(end)}


class Generator:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.revision = 1
        self.compactions = [0]

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def some(self, probability: float, **fields: object) -> Message:
        return {name: value for name, value in fields.items() if self.chance(probability)}

    def key(self) -> Message:
        return {"key": encode(self.random.choice(KEYS))}

    def key_range(self, single: float = 0.3) -> Message:
        if self.chance(single):
            return self.key()
        low, high = sorted(self.random.sample(KEYS, 2))
        if self.chance(0.1):
            low, high = high, self.random.choice([low, high])
        between = {"key": encode(low), "range_end": encode(high)}
        open_ended = {"key": encode(low), "range_end": encode(b"\0")}
        return dict(self.random.choice([between, between, open_ended, prefix(low), EVERYTHING]))

    def recent_revision(self) -> int:
        return max(0, self.revision - self.random.randrange(25))

    def any_revision(self) -> int:
        if self.chance(0.7):
            return self.random.randint(self.compactions[-1], self.revision)
        boundary = self.random.choice([0, self.compactions[-1], self.revision])
        return boundary + self.random.randint(-1, 1)

    def lease(self) -> int:
        return self.random.choice(LEASES)

    def range(self) -> Message:
        request = self.key_range() | self.some(
            0.3,
            limit=self.random.choice([-1, 1, 1, 2, 3, 5, 130]),
            revision=self.any_revision(),
            sort_order=self.random.choice(["NONE", "ASCEND", "DESCEND"]),
            sort_target=self.random.choice(["KEY", "VERSION", "CREATE", "MOD", "VALUE"]),
        )
        for bound in ("min_mod", "max_mod", "min_create", "max_create"):
            if self.chance(0.08):
                request[f"{bound}_revision"] = self.recent_revision()
        return request | self.some(0.12, keys_only=True, count_only=True, serializable=True)

    def put(self) -> Message:
        request = self.key() | self.some(0.4, prev_kv=True)
        request |= self.some(0.06, ignore_value=True, ignore_lease=True)
        if "ignore_value" not in request or self.chance(0.1):
            request["value"] = encode(self.random.choice(VALUES))
        return request | self.some(0.2, lease=self.lease())

    def delete(self) -> Message:
        return self.key_range(single=0.8) | self.some(0.5, prev_kv=True)

    def comparison(self) -> Message:
        target = self.random.choice(list(OPERANDS))
        operand = {
            "VERSION": self.random.randint(-1, 4),
            "VALUE": encode(self.random.choice(VALUES)),
            "LEASE": self.lease(),
        }.get(target, self.recent_revision())
        result = self.random.choice(["EQUAL", "NOT_EQUAL", "LESS", "GREATER"])
        request = self.key_range(single=0.7) | {"target": target, "result": result}
        return request | self.some(0.8, **{OPERANDS[target]: operand})

    def operation(self, read_only: bool, depth: int) -> Message:
        if depth < 2 and self.chance(0.15):
            return {"request_txn": self.transaction(read_only, depth + 1)}
        if read_only or self.chance(0.3):
            return {"request_range": self.range()}
        if self.chance(0.75):
            return {"request_put": self.put()}
        return {"request_delete_range": self.delete()}

    def transaction(self, read_only: bool = False, depth: int = 0) -> Message:
        request = {"compare": [self.comparison() for _ in range(self.random.randrange(3))]}
        for branch in ("success", "failure"):
            count = self.random.randrange(5 - depth)
            request[branch] = [self.operation(read_only, depth) for _ in range(count)]
        return request

    def many_puts(self, first: int) -> Message:
        numbers = self.random.sample(range(first, first + 128), self.random.randint(100, 128))
        puts = [self.some(0.9, value=encode(b"%d" % (n % 7))) for n in numbers]
        for number, put in zip(numbers, puts, strict=True):
            put["key"] = encode(b"m/%03d" % number)
        return {"success": [{"request_put": put} for put in puts]}

    def large_put(self, number: int) -> Message:
        value = self.random.randbytes(self.random.randint(900_000, 1_400_000))
        return {"key": encode(b"large/%d" % number), "value": encode(value)}

    def hash_request(self) -> Message:
        # At the revision of a compaction, etcd responds from a cache that it fills asynchronously.
        revision = self.any_revision()
        return {} if revision in self.compactions else {"revision": revision}

    def watch(self) -> tuple[Message, Message]:
        """Also returns a key that the watch covers, if it covers any."""
        request = self.key_range(single=0.2)
        request |= self.some(0.5, prev_kv=True, start_revision=self.any_revision())
        request |= self.some(0.25, filters=[self.random.choice(["NOPUT", "NODELETE"])], watch_id=7)
        key = key_of(request)
        return request, {"key": encode(key)} if contains(request, key) else {}

    def invalid(self, validates_sort: bool) -> tuple[str, Message]:
        """A request that is invalid, or close to a limit."""
        put, read = {"request_put": self.key()}, {"request_range": self.key()}
        long_key = b"k" * self.random.choice([4096, 4097])
        count = self.random.choice([127, 128, 129])
        bad_sort = {self.random.choice(["sort_order", "sort_target"]): 9}
        choices: list[tuple[str, Message]] = [
            ("kv/range", {}),
            ("kv/range", self.key() | {"unknown_field": 1}),
            ("kv/range", self.key() | (bad_sort if validates_sort else {})),
            ("kv/put", {"value": encode(b"x")}),
            ("kv/put", {"key": encode(long_key)}),
            ("kv/put", self.key() | {"lease": 999}),
            ("kv/put", self.key() | {"lease": 1, "ignore_lease": True}),
            ("kv/put", self.key() | {"value": encode(bytes(1_700_000))}),
            ("kv/deleterange", {"range_end": encode(b"z")}),
            ("kv/txn", {}),
            ("kv/txn", {"success": [{}]}),
            ("kv/txn", {"compare": [{}]}),
            ("kv/txn", {"failure": [{"request_put": {}}]}),
            ("kv/txn", {"failure": [put, put]}),
            ("kv/txn", {"success": [read] * count}),
            ("kv/txn", {"success": [{"request_txn": {"success": [read] * count}}]}),
            ("kv/txn", {"compare": [self.key()] * count}),
            ("lease/grant", {"ID": 999, "TTL": 9_000_000_001}),
            ("lease/revoke", {}),
            ("lease/timetolive", {}),
        ]
        return self.random.choice(choices)
