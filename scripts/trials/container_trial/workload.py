"""An application that writes all the time, as a restricted user over verified TLS."""

import base64
import http.client
import itertools
import json
import random
import socket
import ssl
import threading
import time
from collections.abc import Callable, Mapping
from typing import Protocol

from nspawn import Failed, wait_until
from oci_runtime import Json

_PASSWORD = "the trial's password"
_HEADERS = {"Authorization": "Basic " + base64.b64encode(f"app:{_PASSWORD}".encode()).decode()}


class Replica(Protocol):
    @property
    def address(self) -> str: ...

    def execute(self, *command: str, typed: str = "") -> str: ...


class Workload:
    """`names` are the host names that it connects to; `authority` is the CA certificate.

    For replicas on an emulated machine, `slowdown` multiplies every pause and wait, and `timeout`
    gives each request more seconds.
    """

    def __init__(
        self,
        resolve: Callable[[str], list[str]],
        replicas: Callable[[], Mapping[str, Replica]],
        names: list[str],
        authority: str,
        *,
        slowdown: float = 1,
        timeout: float = 1,
    ) -> None:
        self._resolve = resolve
        self._slowdown, self._timeout = slowdown, timeout
        self._replicas = replicas
        self._names = names
        self.trust(authority)
        self._keys = (f"app/{number}" for number in itertools.count())
        self.acknowledged: list[str] = []
        # The key and the response of each write that was not acknowledged.
        self.failed: list[str] = []
        # Every cluster ID that a replica has reported.
        self.clusters: set[str] = set()
        self._stopped = threading.Event()
        self._threads: list[threading.Thread] = []

    def trust(self, authority: str) -> None:
        self._context = ssl.create_default_context(cadata=authority)

    def add_user(self, replica: Replica) -> None:
        replica.execute("kvctl", "role", "add", "app")
        replica.execute("kvctl", "role", "permit", "app", "readwrite", "app/", "--prefix")
        # Hashing the password takes seconds under emulation.
        options = ["--role=app", "--password-file=/dev/stdin", "--timeout=1m"]
        replica.execute("kvctl", "user", "add", "app", *options, typed=_PASSWORD)
        self._wait(
            "a write outside app/ to be denied", lambda: self._call("PUT /v1/kv/x")[0] == 403
        )

    def _wait(self, what: str, condition: Callable[[], bool], seconds: float = 30) -> None:
        def is_met() -> bool:
            if condition():
                return True
            time.sleep(0.1 * self._slowdown)
            return False

        wait_until(what, is_met, seconds * self._slowdown)

    def start(self) -> None:
        self._stopped.clear()
        self._threads = [
            threading.Thread(target=work, daemon=True) for work in (self._write, self._observe)
        ]
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def _call(self, line: str, address: str | None = None) -> tuple[int, Json]:
        name = "localhost" if address else random.choice(self._names)
        addresses = [address] if address else self._resolve(name)
        if not addresses:
            return 0, {"error": f"{name} does not resolve"}
        connection = http.client.HTTPConnection(name, 7379)
        method, path = line.split()
        try:
            plain = socket.create_connection((random.choice(addresses), 7379), self._timeout)
            connection.sock = self._context.wrap_socket(plain, server_hostname=name)
            connection.request(method, path, "x" if method == "PUT" else None, _HEADERS)
            response = connection.getresponse()
            return response.status, json.loads(response.read())
        except (OSError, http.client.HTTPException) as error:
            return 0, {"error": repr(error)}
        finally:
            connection.close()

    def _write(self) -> None:
        while not self._stopped.wait(0.02 * self._slowdown):
            key = next(self._keys)
            status, response = self._call(f"PUT /v1/kv/{key}")
            if status in (200, 201):
                self.acknowledged.append(key)
            else:
                self.failed.append(f"{time.strftime('%X')} {key}: {status} {response}")

    def _observe(self) -> None:
        while not self._stopped.wait(0.3 * self._slowdown):
            for replica in self._replicas().values():
                self.status(replica)

    def status(self, replica: Replica) -> Json:
        status = self._call("GET /v1/status", replica.address)[1]
        if status.get("cluster"):
            self.clusters.add(status["cluster"])
        return status

    def leader(self) -> int:
        """The leader's node ID, or 0."""
        return int(self._call("GET /v1/cluster/leader")[1].get("leader") or 0)

    def _has_voters(self, count: int) -> bool:
        members = self._call("GET /v1/cluster/members")[1].get("members", [])
        statuses = [self.status(replica) for replica in self._replicas().values()]
        # The disk tells a replica with a new volume from the member that it replaces.
        running = {(s["node"]["id"], s["disk"], "voter") for s in statuses if s.get("ready")}
        listed = {(m["id"], m.get("disk"), m["standing"]) for m in members}
        return listed == running and sorted(m["id"] for m in members) == [*range(1, count + 1)]

    def _lost(self, replica: Replica, keys: list[str]) -> set[str] | None:
        lost, query = set(keys), "prefix=app/&keys_only"
        status, page = self._call(f"GET /v1/kv?{query}", replica.address)
        while status == 200:
            lost -= {item["key"] for item in page["items"]}
            if not page["more"]:
                return lost
            status, page = self._call(
                f"GET /v1/kv?{query}&cursor={page['cursor']}", replica.address
            )
        return None

    def check(self, voters: int) -> None:
        """There is one cluster with these voters; it accepts writes, and has lost none."""
        self._wait(f"{voters} ready voters", lambda: self._has_voters(voters), 60)
        wanted = len(self.acknowledged) + 5
        self._wait("writes to succeed", lambda: len(self.acknowledged) >= wanted)
        keys = list(self.acknowledged)

        def is_complete() -> bool:
            results = {name: self._lost(each, keys) for name, each in self._replicas().items()}
            if any(results.values()):
                raise Failed(f"acknowledged writes are lost: {results}")
            return None not in results.values()

        self._wait("every replica to list the keys", is_complete)
        if len(self.clusters) != 1:
            raise Failed(f"expected one cluster ID, found {self.clusters}")
