"""The service on each host: `trial_service.py HOST`, in the trial's folder.

It answers with its host's number, by HTTP and by HTTPS. Files say how it stands: with `sick-HOST`
/health and /livez fail, and only with `primary-HOST` /primary passes. Under /session/ it keeps
what it knows in Quoin.
"""

import asyncio
import http.client
import os
import ssl
import sys
from contextlib import closing
from typing import cast

PORT = 8080
SECURE_PORT = 6443


def ask_node(host: str, path: str) -> tuple[int, bytes]:
    """/session/NAME/VALUE keeps a value for a minute, /session/NAME reads it."""
    name, _, value = path.removeprefix("/session/").partition("/")
    with closing(http.client.HTTPConnection(f"10.77.0.1{host}", 7379, timeout=2)) as node:
        if value:
            node.request("PUT", f"/v1/kv/sessions/{name}?ttl=1m", value)
        else:
            node.request("GET", f"/v1/kv/sessions/{name}?raw")
        reply = node.getresponse()
        return reply.status, reply.read()


def answer(host: str, path: str) -> tuple[int, bytes]:
    """Status and body."""
    if path.startswith("/session/"):
        return ask_node(host, path)
    is_well = True
    if path == "/primary":
        is_well = os.path.exists(f"primary-{host}")
    elif path in ("/health", "/livez"):
        is_well = not os.path.exists(f"sick-{host}")
    return 200 if is_well else 503, host.encode()


class Visit(asyncio.Protocol):
    """One connection. Checks come by the hundred in a second, too many for http.server."""

    request = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self.request += data
        if self.request.endswith(b"\r\n\r\n"):
            status, body = answer(sys.argv[1], self.request.split()[1].decode())
            self.request = b""
            head = f"HTTP/1.1 {status} \r\nContent-Length: {len(body)}\r\n\r\n"
            self.transport.write(head.encode() + body)


async def serve() -> None:
    """Until it is killed."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("certificate.pem", "key.pem")
    loop = asyncio.get_running_loop()
    await loop.create_server(Visit, "0.0.0.0", SECURE_PORT, ssl=context)
    await (await loop.create_server(Visit, "0.0.0.0", PORT)).serve_forever()


if __name__ == "__main__":
    asyncio.run(serve())
