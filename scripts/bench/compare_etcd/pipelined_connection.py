"""HTTP/1.1 requests whose responses are read later, or never."""

import json
import socket
import struct
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from accounts import ROOT
from cluster import Cluster

_DEPTH = 100
_TIMEOUT_SECONDS = 30


@dataclass(frozen=True)
class Request:
    method: str
    target: str
    # Sent as JSON.
    body: object = None
    headers: tuple[str, ...] = ()


class PipelinedConnection:
    """A TLS connection to node 1, as root."""

    def __init__(self, cluster: Cluster) -> None:
        assert cluster.tls
        plain = socket.create_connection(("127.0.0.1", cluster.client_port(1)), _TIMEOUT_SECONDS)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Sockets in TIME_WAIT would use up the ports.
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self._socket = cluster.tls.wrap_socket(plain, server_hostname="127.0.0.1")
        self._input = self._socket.makefile("rb")
        self._authorization = cluster.authorization(ROOT)

    def fileno(self) -> int:
        return self._socket.fileno()

    def close(self) -> None:
        self._input.close()
        self._socket.close()

    def send(self, *requests: Request) -> None:
        self._socket.sendall(b"".join(map(self._encode, requests)))

    def _encode(self, request: Request) -> bytes:
        body = "" if request.body is None else json.dumps(request.body)
        lines = (
            f"{request.method} {request.target} HTTP/1.1", "Host: 127.0.0.1",
            f"Authorization: {self._authorization}", f"Content-Length: {len(body)}",
            *request.headers, "", body,
        )  # fmt: skip
        return "\r\n".join(lines).encode()

    def receive(self) -> dict[str, Any]:
        """The body of the next response, which must be a success. Empty for a stream."""
        status = self._input.readline()
        length = 0
        while line := self._input.readline().strip():
            name, _, value = line.partition(b":")
            if name.lower() == b"content-length":
                length = int(value)
        body = self._input.read(length)
        if not status.startswith(b"HTTP/1.1 2"):
            raise RuntimeError(f"the node responded with {status!r} {body[:200]!r}")
        return json.loads(body or "{}")

    def exchange(self, requests: Sequence[Request]) -> list[dict[str, Any]]:
        responses = []
        for first in range(0, len(requests), _DEPTH):
            batch = requests[first : first + _DEPTH]
            self.send(*batch)
            responses += [self.receive() for _ in batch]
        return responses
