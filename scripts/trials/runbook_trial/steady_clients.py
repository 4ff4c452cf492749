"""Clients that never retry, for the drills. Runs in a machine's network namespace.

usage: steady_clients.py CA_FILE TOKEN KIND=ADDRESS...

KIND is `store` (puts over TLS), `echo` (echo_traffic.py on port 80), `http` or `ping` (the kernel's
reset from a closed port). Only `store` reuses connections. For each line on standard input, prints
a `Tally` per argument as JSON, and starts new ones.
"""

import contextlib
import dataclasses
import functools
import http.client
import json
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable

_TIMEOUT = 10


@dataclasses.dataclass
class Tally:
    successes: int = 0
    errors: list[str] = dataclasses.field(default_factory=list)
    # The longest time between two successes, in seconds.
    pause: float = 0


def read_tallies(clients: "subprocess.Popen[str]") -> list[Tally]:
    """What each client of this program has seen since the previous call."""
    assert clients.stdin and clients.stdout
    print(file=clients.stdin, flush=True)
    return [Tally(**fields) for fields in json.loads(clients.stdout.readline())]


def _expect_success(connection: http.client.HTTPConnection) -> None:
    response = connection.getresponse()
    body = response.read()
    if response.status >= 300:
        raise http.client.HTTPException(response.status, body)


def _put(connection: http.client.HTTPConnection, token: str) -> None:
    headers = {"Authorization": f"Bearer {token}"}
    try:
        connection.request("PUT", "/v1/kv/shop/item", b"x", headers)
        _expect_success(connection)
    except (OSError, http.client.HTTPException):
        connection.close()
        raise


def _get(address: str) -> None:
    with contextlib.closing(http.client.HTTPConnection(address, timeout=0.2)) as connection:
        connection.request("GET", "/")
        _expect_success(connection)


def _echo(address: str) -> None:
    with socket.create_connection((address, 80), _TIMEOUT) as connection:
        connection.sendall(b"\n")
        if not connection.recv(16):
            raise ConnectionResetError


def _ping(address: str) -> None:
    with contextlib.suppress(ConnectionRefusedError):
        socket.create_connection((address, 9), _TIMEOUT).close()


class _Client(threading.Thread):
    def __init__(self, request: Callable[[], None]) -> None:
        super().__init__(daemon=True)
        self._request, self._tally, self._succeeded_at = request, Tally(), time.monotonic()
        self.start()

    def run(self) -> None:
        while True:
            try:
                self._request()
            except (OSError, http.client.HTTPException) as error:
                self._tally.errors.append(repr(error))
            else:
                self._record_pause()
                self._succeeded_at = time.monotonic()
                self._tally.successes += 1
            time.sleep(0.01)

    def _record_pause(self) -> None:
        self._tally.pause = max(self._tally.pause, time.monotonic() - self._succeeded_at)

    def take_tally(self) -> Tally:
        self._record_pause()
        tally, self._tally = self._tally, Tally()
        return tally


def _main(authority: str, token: str, *targets: str) -> None:
    context = ssl.create_default_context(cafile=authority)

    def request(kind: str, address: str) -> Callable[[], None]:
        if kind != "store":
            return functools.partial({"echo": _echo, "http": _get, "ping": _ping}[kind], address)
        connection = http.client.HTTPSConnection(address, 7379, timeout=_TIMEOUT, context=context)
        return functools.partial(_put, connection, token)

    clients = [_Client(request(*target.split("="))) for target in targets]
    for _ in sys.stdin:
        tallies = [dataclasses.asdict(client.take_tally()) for client in clients]
        print(json.dumps(tallies), flush=True)


if __name__ == "__main__":
    _main(*sys.argv[1:])
