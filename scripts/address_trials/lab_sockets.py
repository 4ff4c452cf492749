"""Sockets in the lab's hosts, for a process that stays outside."""

import ctypes
import http.client
import os
from collections.abc import Iterator
from contextlib import contextmanager

LIBC = ctypes.CDLL(None, use_errno=True)


def enter(descriptor: int) -> None:
    """setns(2), which Python itself has only from 3.12 on."""
    if LIBC.setns(descriptor, 0):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


@contextmanager
def network_of(host: str) -> Iterator[None]:
    """Sockets that this thread makes meanwhile belong to that host for good."""
    with open("/proc/thread-self/ns/net") as own, open(f"/run/netns/quoin-{host}") as other:
        enter(other.fileno())
        try:
            yield
        finally:
            enter(own.fileno())


class Line:
    """One HTTP connection of the lab's client. Once it has broken it stays so."""

    def __init__(self, connection: http.client.HTTPConnection) -> None:
        self.connection = connection
        self.is_broken = False

    @classmethod
    def to(cls, address: str, port: int) -> "Line":
        """A plain one; it is made by the first request."""
        return cls(http.client.HTTPConnection(address, port, timeout=2))

    def ask(self, path: str, body: str | None = None) -> str | None:
        """GET, or POST with a body; None unless the answer has status 200."""
        if self.is_broken:
            return None
        with network_of("cl"):
            try:
                self.connection.request("GET" if body is None else "POST", path, body)
                answer = self.connection.getresponse()
                text = answer.read().decode()
            except (OSError, http.client.HTTPException):
                self.is_broken = True
                return None
        return text if answer.status == http.client.OK else None

    def ask_once(self, path: str, body: str | None = None) -> str | None:
        """Asks, and hangs up."""
        answer = self.ask(path, body)
        self.connection.close()
        return answer
