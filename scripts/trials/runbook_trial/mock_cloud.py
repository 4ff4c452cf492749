"""A cloud API that assigns addresses to hosts, and enforces fencing tokens.

usage: mock_cloud.py HOST PORT

    GET    /addresses/IP                   the host that it is assigned to
    PUT    /addresses/IP?host=H&token=N    assigns it; 409 if a higher token has been seen
    DELETE /addresses/IP?host=H&token=N    unassigns it from H; 409 likewise
    POST   /addresses/IP?host=H            assigns it without a token, as an operator's console does
    GET    /log                            the changes so far: "METHOD HOST TOKEN STATUS"
"""

import http.server
import socketserver
import sys
import urllib.parse
from http import HTTPStatus

_owners: dict[str, str] = {}
_tokens: dict[str, int] = {}
_log: list[str] = []


def _change(method: str, address: str, host: str, token: str) -> HTTPStatus:
    if not host or (method != "POST" and not token.isdecimal()):
        return HTTPStatus.BAD_REQUEST
    if method != "POST":
        if int(token) < _tokens.get(address, 0):
            return HTTPStatus.CONFLICT
        _tokens[address] = int(token)
    if method != "DELETE":
        _owners[address] = host
    elif _owners.get(address) == host:
        del _owners[address]
    return HTTPStatus.OK


class _Handler(http.server.BaseHTTPRequestHandler):
    def _handle(self) -> None:
        path, _, query = self.path.partition("?")
        status, body = HTTPStatus.OK, ""
        if self.command == "GET":
            body = "\n".join(_log) if path == "/log" else _owners.get(path, "")
        else:
            fields = dict(urllib.parse.parse_qsl(query))
            host, token = fields.get("host", ""), fields.get("token", "-")
            status = _change(self.command, path, host, token)
            _log.append(f"{self.command} {host} {token} {status.value}")
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(body.encode())

    do_GET = do_PUT = do_DELETE = do_POST = _handle


if __name__ == "__main__":
    # HTTPServer would look its own name up, and the machines have no DNS.
    socketserver.TCPServer((sys.argv[1], int(sys.argv[2])), _Handler).serve_forever()
