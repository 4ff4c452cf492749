"""A service that uses Python's etcd3, which logs in once.

usage: etcd3_service.py PORT HOST:PORT CA_FILE USER PASSWORD

`GET /read/KEY` returns a value. `GET /write/VALUE` writes under a lock and a lease, and returns
what a new watch reports.
"""

import queue
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import etcd3  # type: ignore[import-not-found]

_SECONDS = 5


def write(client: Any, value: str) -> bytes:
    responses: queue.Queue[Any] = queue.Queue()
    watch = client.add_watch_callback("python/state", responses.put)
    try:
        with client.lock("python/writer", ttl=_SECONDS) as lock:
            if not lock.is_acquired():
                raise TimeoutError("the lock is taken")
            lease = client.lease(60)
            client.put("python/state", value, lease=lease)
            lease.refresh()
        if isinstance(response := responses.get(timeout=_SECONDS), Exception):
            raise response
        return bytes(response.events[0].value)
    finally:
        client.cancel_watch(watch)


def main() -> None:
    port, endpoint, ca_file, user, password = sys.argv[1:]
    host, _, endpoint_port = endpoint.partition(":")
    client = etcd3.client(
        host, endpoint_port, ca_cert=ca_file, timeout=_SECONDS, user=user, password=password
    )

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            _, verb, argument = self.path.split("/", 2)
            try:
                status = 200
                body = write(client, argument) if verb == "write" else client.get(argument)[0]
            except Exception as error:
                status, body = 500, " ".join(repr(error).split()).encode()
            self.send_response(status)
            self.end_headers()
            self.wfile.write(body or b"")

    HTTPServer(("127.0.0.1", int(port)), Handler).serve_forever()


if __name__ == "__main__":
    main()
