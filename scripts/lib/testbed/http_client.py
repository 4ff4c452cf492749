"""An HTTP/1.1 client: one request at a time, on a persistent connection."""

import http.client
import ssl
from collections.abc import Callable
from typing import Self


class HTTPClient:
    """A connection that is opened at the first request. Every failure is an OSError."""

    def __init__(
        self, host: str, port: int, timeout: float, tls: ssl.SSLContext | None = None,
        authorization: Callable[[bool], str] | None = None,
    ) -> None:  # fmt: skip
        """`authorization` returns that header's value, after a new login if it is passed True."""
        self._authorization = authorization
        self._connection = (
            http.client.HTTPSConnection(host, port, timeout=timeout, context=tls)
            if tls
            else http.client.HTTPConnection(host, port, timeout=timeout)
        )

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._connection.close()

    def request(
        self, method: str, target: str, body: str | bytes | None = None
    ) -> tuple[int, bytes]:
        """Returns the response's status and body."""
        if isinstance(body, str):
            body = body.encode()
        if self._authorization is None:
            return self._send(method, target, body, {})
        response = self._send(method, target, body, {"Authorization": self._authorization(False)})
        if response[0] != 401:
            return response
        # etcd forgets its tokens in a restart.
        return self._send(method, target, body, {"Authorization": self._authorization(True)})

    def _send(
        self, method: str, target: str, body: bytes | None, headers: dict[str, str]
    ) -> tuple[int, bytes]:
        try:
            self._connection.request(method, target, body, headers)
            response = self._connection.getresponse()
            return response.status, response.read()
        except http.client.HTTPException as error:
            self._connection.close()
            raise ConnectionError(repr(error)) from error
        except OSError:
            self._connection.close()
            raise
