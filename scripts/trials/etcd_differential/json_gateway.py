"""A client of etcd's JSON gateway: unary calls and watch streams."""

import base64
import contextlib
import http.client
import json
import queue
import socket
import threading
from typing import Any

Message = dict[str, Any]
HOST = "127.0.0.1"
TIMEOUT = 20


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def key_of(message: Message, field: str = "key") -> bytes:
    return base64.b64decode(message.get(field, ""))


def contains(key_range: Message, key: bytes) -> bool:
    start, end = key_of(key_range), key_of(key_range, "range_end")
    return key == start if not end else start <= key and (end == b"\0" or key < end)


class Gateway:
    def __init__(self, port: int) -> None:
        self.port = port
        self.connection = http.client.HTTPConnection(HOST, port, timeout=TIMEOUT)

    def call(self, path: str, request: Message) -> Message:
        """Returns the response, or an error's HTTP status, gRPC code and message."""
        try:
            self.connection.request("POST", f"/v3/{path}", json.dumps(request).encode())
            response = self.connection.getresponse()
            body: Message = json.loads(response.read())
        except (OSError, ValueError, http.client.HTTPException):
            self.connection.close()
            raise
        if response.status == 200:
            return body
        return {"status": response.status, "code": body.get("code"), "error": body.get("message")}


class WatchStream:
    """One watch. A thread reads it, so that the server never sees a slow client."""

    def __init__(self, port: int, request: Message) -> None:
        self.connection = http.client.HTTPConnection(HOST, port, timeout=TIMEOUT)
        self.connection.request("POST", "/v3/watch", json.dumps({"create_request": request}))
        self.socket = self.connection.sock
        self.response = self.connection.getresponse()
        self.socket.settimeout(None)
        self.received: queue.Queue[Message] = queue.Queue()
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self) -> None:
        with contextlib.suppress(OSError, ValueError, http.client.HTTPException):
            for line in self.response:
                message = json.loads(line)
                self.received.put(message.get("result", message))
        self.received.put({"error": "the stream ended"})

    def next(self) -> Message:
        try:
            return self.received.get(timeout=TIMEOUT)
        except queue.Empty:
            return {"error": f"no response in {TIMEOUT} s"}

    def events_through(self, revision: int) -> Message:
        """Joins responses up to an event of this revision: batching depends on timing."""
        events: list[Message] = []
        last = 0
        while last < revision:
            response = self.next()
            if "error" in response or response.get("canceled"):
                return {"events": events, "ended": response}
            if batch := response.get("events"):
                events += batch
                if int(batch[0]["kv"]["mod_revision"]) == last:
                    return {"events": events, "ended": f"revision {last} spans two responses"}
                last = int(batch[-1]["kv"]["mod_revision"])
        return {"events": events}

    def close(self) -> None:
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.reader.join()
        self.connection.close()
