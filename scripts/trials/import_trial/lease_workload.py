"""Clients of etcd that hold, abandon, revoke and reuse short leases."""

import contextlib
import http.client
import json
import random
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from json_gateway import HOST, TIMEOUT, Gateway, Message, encode

SHORT_TTLS = range(4, 9)
_LONG_TTL = 600
# The gateway stops reading a request stream once it responds, so a batch must arrive at once.
_KEEPALIVE_BATCH = 100


@contextlib.contextmanager
def repeating(step: Callable[[], None], pause: float) -> Iterator[None]:
    """Repeats a step in a thread, and raises its error on exit."""
    stop = threading.Event()

    def loop() -> None:
        while not stop.wait(pause):
            step()

    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(loop)
        try:
            yield
        finally:
            stop.set()
        result.result()


class Workload:
    def __init__(self, seed: int, etcd: Gateway) -> None:
        self._random = random.Random(seed)
        self._etcd = etcd
        self._keys: list[bytes] = []
        self._revoked: list[int] = []
        # The leases that are renewed.
        self.held: list[int] = []
        self.steps = 0

    def populate(self, leases: int) -> None:
        for _ in range(leases):
            self._grant(self._new_id())
        for _ in range(leases // 100):
            puts = [{"request_put": self._put_request(self._new_key(), 0)} for _ in range(100)]
            self._call("kv/txn", {"success": puts})

    def keep_alive(self) -> None:
        held = list(self.held)
        for start in range(0, len(held), _KEEPALIVE_BATCH):
            batch = held[start : start + _KEEPALIVE_BATCH]
            body = "".join(json.dumps({"ID": lease}) for lease in batch)
            connection = http.client.HTTPConnection(HOST, self._etcd.port, timeout=TIMEOUT)
            with contextlib.closing(connection):
                connection.request("POST", "/v3/lease/keepalive", body.encode())
                connection.getresponse().read()

    def step(self) -> None:
        self.steps += 1
        choose = self._random.choice
        match choose(["grant", "grant", "abandon", "revoke", "reuse", "move", "put", "delete"]):
            case "grant":
                self._grant(self._new_id())
            case "abandon":
                self._release()
            case "revoke":
                self._revoked.append(self._release())
                self._call("lease/revoke", {"ID": self._revoked[-1]})
            case "reuse":
                # Either at once, so that no listing sees the gap, or some time after the end.
                is_late = self._revoked and self._random.random() < 0.5
                lease = self._revoked.pop(0) if is_late else self._release()
                self._call("lease/revoke", {"ID": lease})
                self._grant(lease)
            case "move":
                self._call("kv/put", self._put_request(choose(self._keys), choose(self.held)))
            case "put":
                self._call("kv/put", self._put_request(choose(self._keys), 0))
            case "delete":
                self._call("kv/deleterange", {"key": encode(choose(self._keys))})

    def _new_id(self) -> int:
        return self._random.choice([-1, 1, 1, 1]) * self._random.randrange(1, 2**63)

    def _new_key(self) -> bytes:
        self._keys.append(self._random.randbytes(8))
        return self._keys[-1]

    def _release(self) -> int:
        return self.held.pop(self._random.randrange(len(self.held)))

    def _grant(self, lease: int) -> None:
        ttl = _LONG_TTL if self._random.random() < 0.05 else self._random.choice(SHORT_TTLS)
        self._call("lease/grant", {"ID": lease, "TTL": ttl})
        self.held.append(lease)
        for _ in range(self._random.choice([0, 1, 1, 1, 2])):
            self._call("kv/put", self._put_request(self._new_key(), lease))

    def _put_request(self, key: bytes, lease: int) -> Message:
        value = self._random.randbytes(self._random.randrange(64))
        return {"key": encode(key), "value": encode(value), "lease": lease}

    def _call(self, path: str, request: Message) -> None:
        error = self._etcd.call(path, request).get("error")
        # On a busy machine, a held lease can expire before it is renewed.
        if error and "lease not found" not in error:
            raise SystemExit(f"error: etcd rejected {path}: {error}")
