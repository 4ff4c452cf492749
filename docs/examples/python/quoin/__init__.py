"""A client for Quoin's HTTP API. docs/guides/PYTHON.md is its guide.

Durations are in seconds. Keys are returned as str, in which bytes that are not UTF-8 appear as
surrogates, like file names. Values are returned as bytes.
"""

from __future__ import annotations

import base64
import codecs
import contextlib
import enum
import http.client
import ipaddress
import json
import logging
import math
import os
import random
import re
import secrets
import socket
import ssl
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, ClassVar, Self
from urllib.parse import quote, urlencode, urlsplit

_DEFAULT_PORT = 7379
# Half of the time for which the cluster retains an idempotency key, so that no retry outlives it.
_MAX_TIMEOUT = 300.0
# A call's time is divided into this many attempts, so that a frozen node cannot use it all up.
_ATTEMPTS = 4
# A shorter attempt would only turn a known outcome into an unknown one.
_MIN_ATTEMPT = 0.05
_MAX_BACKOFF = 1.0
_MAX_IDLE_CONNECTIONS = 16
# The cluster's limit on the wait of one lock request.
_MAX_LOCK_WAIT = 86_400.0
# A watch leaves its node after it has missed three progress notifications.
_PROGRESS_INTERVAL = 1.5
_WATCH_SILENCE = 3.5 * _PROGRESS_INTERVAL
# A lease counts as lost after this part of its TTL, so that its holder learns of the loss before
# another client can take over.
_TRUSTED_TTL = 0.9

_log = logging.getLogger("quoin")
_File = str | os.PathLike[str]


def _now() -> float:
    """Unlike time.monotonic on Linux, this includes the time that the machine was suspended."""
    clock = getattr(time, "CLOCK_BOOTTIME", None)
    return time.monotonic() if clock is None else time.clock_gettime(clock)


# Errors


class Error(Exception):
    """A failed request. `code`, `cause` and `outcome` are those of the HTTP API.

    A code without a subclass raises this class itself.
    """

    _classes: ClassVar[dict[str, type[Error]]] = {}

    def __init_subclass__(cls, codes: Sequence[str] = ()) -> None:
        Error._classes.update(dict.fromkeys(codes, cls))

    def __init__(
        self, code: str, message: str, outcome: str = "not_applied", retryable: bool = False
    ) -> None:
        super().__init__(code, message, outcome, retryable)
        self.code, self.message, self.outcome, self.retryable = code, message, outcome, retryable
        self.cause: str | None = None
        self._retry_after = 0.0

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class OutcomeUnknown(Error):
    """The write may have been applied, or may be later. `code` is that of the last attempt.

    If `idempotency_key` is set, repeating the write with it within ten minutes applies it once.
    """

    idempotency_key: str | None = None


class Unavailable(
    Error,
    codes=(
        "unreachable", "not_leader", "no_quorum", "starting", "stopping", "leadership_transfer",
        "timeout", "connection_lost",
    ),
):  # fmt: skip
    """No node served the request in time. A write was not applied."""


class TLSError(Error, codes=("tls_failed",)):
    """The client and the nodes do not accept each other's certificates or protocol."""


class BadRequest(Error, codes=("bad_request", "future_revision", "operation_differs")):
    """The cluster would reject the same request again."""


class Unauthenticated(Error, codes=("unauthenticated",)):
    """The credentials are missing, wrong or expired."""


class PermissionDenied(Error, codes=("permission_denied",)):
    """The user's roles do not cover the keys or the operation."""


class NotFound(Error, codes=("not_found",)):
    """No such session or route."""


class LeaseNotFound(Error, codes=("lease_not_found",)):
    """The lease has expired or was revoked."""


class Locked(Error, codes=("locked",)):
    """Another client held the lock until the wait ended."""


class LockLost(Error, codes=("lock_lost",)):
    """The fencing token no longer holds the lock."""


class Compacted(Error, codes=("compacted",)):
    """The revision is no longer in the history. Read the keys again."""


class CompareFailed(Error, codes=("compare_failed",)):
    """The key or session is not at `if_revision`. `current` is its state, or None if it is gone."""

    current: Item | Session | None = None


class TooLarge(Error, codes=("too_large",)):
    """The request or its response exceeds a size limit."""


class NotANumber(Error, codes=("not_a_number",)):
    """The counter's value is not an integer, or the sum overflows."""


class Overloaded(Error, codes=("overloaded",)):
    """The cluster rejected every attempt because of its load."""


class NoSpace(Error, codes=("disk_full", "memory_full", "quota_exceeded")):
    """The write does not fit. Reads still work."""


# Results that the cluster stores under the idempotency key, so they also hold for earlier attempts.
_FINAL_ERRORS = (CompareFailed, LeaseNotFound, Locked, LockLost, NotANumber)


def _response_error(response: http.client.HTTPResponse, body: bytes, node: _Endpoint) -> Error:
    status = response.status
    try:
        error = _decode_error(json.loads(body))
    except (ValueError, LookupError, TypeError):
        message = f"{node} responded with {status} {response.reason}, and not with Quoin's JSON"
        if status == 307:
            return Unavailable("stopping", f"{node} is handing over", retryable=True)
        if status >= 500:
            return Unavailable("connection_lost", message, "unknown", retryable=True)
        return Error(f"http_{status}", f"{message}; check the endpoint, and any proxy before it")
    with contextlib.suppress(ValueError):
        error._retry_after = float(response.getheader("Retry-After", "0"))
    return error


def _decode_error(document: Any) -> Error:
    fields = document["error"]
    kind = Error._classes.get(fields["code"], Error)
    error = kind(fields["code"], fields["message"], fields["outcome"], fields["retryable"])
    error.cause = fields.get("cause")
    if isinstance(error, CompareFailed) and (current := document.get("current")):
        error.current = _decode_session(current) if "id" in current else _decode_item(current)
    return error


# Values


@dataclass(frozen=True)
class _Value:
    value: bytes

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        return self.value.decode()


@dataclass(frozen=True)
class Item(_Value):
    """A key with its value. `lease` is 0 if it has none."""

    key: str
    create_revision: int
    mod_revision: int
    version: int
    lease: int


class Items(list[Item]):
    """Keys in byte order, all as of `revision`."""

    revision = 0


@dataclass(frozen=True)
class Event(_Value):
    """A put or a delete. The value of a deleted key is empty."""

    key: str
    revision: int
    deleted: bool


@dataclass(frozen=True)
class Session(_Value):
    """A web session. Its `id` is a secret, and is left out of its repr."""

    id: str = field(repr=False)
    user: str
    revision: int


def _bytes(data: str | bytes) -> bytes:
    if isinstance(data, str):
        return data.encode(errors="surrogateescape")
    if isinstance(data, bytes | bytearray):
        return bytes(data)
    raise TypeError(f"keys and values are str or bytes, not {type(data).__name__}; convert it")


def _segment(name: str | bytes) -> str:
    return quote(_bytes(name), safe="")


def _duration(seconds: float) -> str:
    if not isinstance(seconds, int | float):
        raise TypeError(f"a duration is a number of seconds, such as 10, not {seconds!r}")
    return f"{math.ceil(seconds * 1000)}ms"


def _encode_value(value: str | bytes) -> dict[str, str]:
    return {"value_b64": base64.b64encode(_bytes(value)).decode()}


def _decode_bytes(fields: Any, name: str) -> bytes:
    encoded = fields.get(f"{name}_b64")
    return _bytes(fields.get(name, "")) if encoded is None else base64.b64decode(encoded)


def _decode_name(fields: Any, name: str) -> str:
    return _decode_bytes(fields, name).decode(errors="surrogateescape")


def _decode_item(fields: Any) -> Item:
    numbers = (fields[name] for name in ("create_revision", "mod_revision", "version", "lease"))
    return Item(_decode_bytes(fields, "value"), _decode_name(fields, "key"), *numbers)


def _decode_session(fields: Any) -> Session:
    value, user = _decode_bytes(fields, "value"), _decode_name(fields, "user")
    return Session(value, fields["id"], user, fields["revision"])


def _read_password(file: _File) -> str:
    """The first line, decoded as kvctl does."""
    data = Path(file).read_bytes()
    is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return re.split("[\r\n]", data.decode("utf-16" if is_utf16 else "utf-8-sig"))[0]


# Connections


@dataclass(frozen=True)
class _Endpoint:
    scheme: str
    host: str
    port: int

    @classmethod
    def parse(cls, text: str) -> _Endpoint:
        text = text.strip()
        with contextlib.suppress(ValueError):
            url = urlsplit(text if "://" in text else f"//{text}")
            has_more = url.path.strip("/") or url.query or url.fragment or "@" in url.netloc
            if url.hostname and url.scheme in ("", "http", "https") and not has_more:
                return cls(url.scheme, url.hostname, url.port or _DEFAULT_PORT)
        shown = re.sub(r"[^/]*@", "…@", text)
        raise ValueError(f"the endpoint {shown!r} is not of the form https://HOST:PORT")

    @property
    def is_loopback(self) -> bool:
        with contextlib.suppress(ValueError):
            return ipaddress.ip_address(self.host).is_loopback
        return self.host == "localhost"

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class _Connection:
    """One HTTP/1.1 connection. Only `interrupt` may be called from another thread."""

    def __init__(self, node: _Endpoint, tls: ssl.SSLContext | None, timeout: float) -> None:
        self.node, self.process = node, os.getpid()
        self.response: http.client.HTTPResponse | None = None
        self._http = (
            http.client.HTTPSConnection(node.host, node.port, timeout=timeout, context=tls)
            if tls
            else http.client.HTTPConnection(node.host, node.port, timeout=timeout)
        )
        try:
            self._http.connect()
        except BaseException:
            self._http.close()
            raise
        self.socket: socket.socket = self._http.sock

    def send(
        self, method: str, target: str, body: bytes | None, headers: Mapping[str, str]
    ) -> http.client.HTTPResponse:
        # A node that rejects a request may respond and close before it has read all of it.
        with contextlib.suppress(BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
            self._http.request(method, target, body, headers)
        self.response = self._http.getresponse()
        return self.response

    def is_reusable(self) -> bool:
        """False if the node has closed it, or if it belongs to the process that forked this one."""
        if self.process != os.getpid():
            return False
        try:
            self.socket.setblocking(False)
            self.socket.recv(1)
        except OSError as error:
            return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
        return False

    def interrupt(self) -> None:
        # SSLSocket.shutdown would discard the TLS state that the reading thread is using.
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self.socket, socket.SHUT_RDWR)

    def close(self) -> None:
        if self.response:
            self.response.close()
        self._http.close()


def _transport_error(node: _Endpoint, error: Exception, was_sent: bool) -> Error:
    if isinstance(error, ssl.SSLError):
        reason = getattr(error, "reason", None) or ""
        # TLS 1.3 reports a rejected client certificate only at the first read.
        is_rejection = re.search("ALERT.*(CERTIFICATE|UNKNOWN_CA)", reason)
        if is_rejection or reason in ("CERTIFICATE_VERIFY_FAILED", "WRONG_VERSION_NUMBER"):
            advice = "check that the node uses TLS, and check cacert, cert and key"
            return TLSError("tls_failed", f"{node}: {error}; {advice}")
    if was_sent:
        message = f"no response from {node}: {error}"
        return Unavailable("connection_lost", message, "unknown", retryable=True)
    message = f"cannot connect to {node}: {error}; check the endpoints and `kvctl status`"
    return Unavailable("unreachable", message, retryable=True)


class _Kind(enum.Enum):
    """Decides whether a request is resent after an attempt with an unknown outcome."""

    READ = enum.auto()
    # Resent, because its idempotency key deduplicates it.
    KEYED_WRITE = enum.auto()
    # Resent, because applying it twice does no harm.
    REPEATABLE_WRITE = enum.auto()
    SINGLE_WRITE = enum.auto()


@dataclass
class _Request:
    kind: _Kind
    method: str
    path: str
    query: Mapping[str, object] = field(default_factory=dict)
    # Bytes are sent as they are, and anything else as JSON.
    body: Any = None
    if_revision: int | None = None
    lock: Lock | None = None
    idempotency_key: str | None = None
    # For a lock request: when its wait ends.
    wait_until: float | None = None
    is_stream: bool = False
    is_login: bool = False

    def target(self, timeout: float) -> str:
        query = {
            name: _bytes(value) if isinstance(value, str | bytes) else str(value).lower()
            for name, value in self.query.items()
            if value is not None
        }
        # The node's error says more than a timeout of the socket, so it should arrive first.
        if not self.is_stream:
            query.setdefault("timeout_ms", str(math.ceil(min(timeout, 60) * 900)))
        return f"{self.path}?{urlencode(query, quote_via=quote)}"

    def encoded_body(self) -> bytes | None:
        body = self.body
        if self.wait_until is not None:
            body = body | {"wait": _duration(min(max(self.wait_until - _now(), 0), _MAX_LOCK_WAIT))}
        return body if body is None or isinstance(body, bytes) else json.dumps(body).encode()

    def headers(self) -> dict[str, str]:
        headers = {}
        if self.idempotency_key is not None:
            headers["Idempotency-Key"] = self.idempotency_key
        if self.if_revision is not None:
            headers["If-Match"] = f'"{self.if_revision}"'
        if self.lock is not None:
            headers["If-Lock"] = f"{_segment(self.lock.name)}@{self.lock.token}"
        return headers


class _Deadline:
    def __init__(self, timeout: float, canceled: threading.Event | None = None) -> None:
        self.timeout, self.canceled = timeout, canceled or threading.Event()
        self.restart()

    def restart(self) -> None:
        self._end = _now() + self.timeout

    @property
    def remaining(self) -> float:
        return self._end - _now()

    @property
    def attempt(self) -> float:
        return max(min(self.timeout / _ATTEMPTS, self.remaining), _MIN_ATTEMPT)


def _backoff(failures: int) -> float:
    return min(0.02 * 2.0 ** min(failures, 10), _MAX_BACKOFF) * random.uniform(0.5, 1)


class _Transport:
    """Chooses a node, logs in, and retries."""

    def __init__(
        self,
        nodes: Sequence[_Endpoint],
        tls: Callable[[], ssl.SSLContext | None],
        login: Callable[[], Mapping[str, str]] | None,
        token: str | None,
        timeout: float,
    ) -> None:
        self.timeout = timeout
        self._nodes, self._current = nodes, nodes[0]
        self._load_tls, self._tls = tls, tls()
        self._login, self._token = login, token
        # Threads share this without a mutex, which a fork could leave locked.
        self._idle: deque[_Connection] = deque()

    def close(self) -> None:
        with contextlib.suppress(IndexError):
            while True:
                self._idle.pop().close()

    def avoid(self, node: _Endpoint) -> None:
        if node == self._current:
            self._current = self._nodes[(self._nodes.index(node) + 1) % len(self._nodes)]

    def call(self, request: _Request, deadline: _Deadline | None = None) -> Any:
        """Returns the response's JSON, or the open connection of a stream."""
        deadline = deadline or _Deadline(self.timeout)
        has_own_key = request.kind is _Kind.KEYED_WRITE and request.idempotency_key is None
        if has_own_key:
            request.idempotency_key = secrets.token_hex(16)
        may_be_applied, failures, tls_failures = False, 0, 0
        while True:
            token = None
            try:
                token = None if request.is_login else self._valid_token(deadline)
            except Error as failure:
                error = failure
                break
            node = self._current
            try:
                return self._attempt(node, request, token, deadline)
            except Error as failure:
                error = failure
            _log.debug("%s failed at %s: %s", request.method, node, error)
            failures += 1
            tls_failures = tls_failures + 1 if isinstance(error, TLSError) else 0
            may_be_applied |= error.outcome == "unknown" and request.kind is not _Kind.READ
            if isinstance(error, Unavailable | TLSError | Overloaded):
                self.avoid(node)
            pause = max(_backoff(failures), min(error._retry_after, deadline.attempt))
            if may_be_applied and request.kind is _Kind.SINGLE_WRITE:
                break
            if isinstance(error, Unauthenticated) and token and self._login:
                if self._token == token:
                    self._token = None
            elif isinstance(error, TLSError):
                if tls_failures > len(self._nodes):
                    break
                # The files may have been renewed; while they are incomplete, the old ones stay.
                with contextlib.suppress(OSError):
                    self._tls = self._load_tls()
            elif error.cause == "idempotency_key" and has_own_key and not may_be_applied:
                # The cluster has no room for more keys. Deletes in particular must still work.
                request.kind, request.idempotency_key, pause = _Kind.SINGLE_WRITE, None, 0
            elif not error.retryable or isinstance(error, _FINAL_ERRORS):
                break
            if deadline.remaining < pause + _MIN_ATTEMPT:
                break
            # This process may have been paused for longer than the idempotency key is retained.
            if deadline.canceled.wait(pause) or deadline.remaining <= 0:
                break
        if request.kind is _Kind.READ:
            error.outcome = "not_applied"
        if may_be_applied and not isinstance(error, _FINAL_ERRORS) and error.outcome != "applied":
            message = f"the write may have been applied; its last attempt failed: {error.message}"
            unknown = OutcomeUnknown(error.code, message, "unknown")
            unknown.idempotency_key = request.idempotency_key
            raise unknown from error
        raise error

    def _valid_token(self, deadline: _Deadline) -> str | None:
        token = self._token
        if token is None and self._login:
            try:
                credentials = self._login()
            except (OSError, UnicodeError) as error:
                message = f"cannot read the password file: {error}"
                raise Unauthenticated("unauthenticated", message) from error
            login = _Request(_Kind.READ, "POST", "/v1/login", body=credentials, is_login=True)
            token = self._token = self.call(login, deadline)["token"]
        return token

    def _attempt(
        self, node: _Endpoint, request: _Request, token: str | None, deadline: _Deadline
    ) -> Any:
        headers = request.headers() | ({"Authorization": f"Bearer {token}"} if token else {})
        timeout = deadline.attempt
        if request.kind is _Kind.SINGLE_WRITE:
            timeout = max(timeout, deadline.remaining)
        elif request.is_login:
            # A busy node queues password checks, and a new attempt would start at the back.
            timeout = max(timeout, deadline.remaining / 2)
        target, body = request.target(timeout), request.encoded_body()
        connection = None
        try:
            connection = self._connect(node, deadline.attempt)
            with contextlib.ExitStack() as on_failure:
                on_failure.callback(connection.close)
                with self._bounded(connection, request, timeout, deadline):
                    response = connection.send(request.method, target, body, headers)
                    if request.is_stream and response.status == 200:
                        on_failure.pop_all()
                        return connection
                    content = response.read()
                if not response.will_close and len(self._idle) < _MAX_IDLE_CONNECTIONS:
                    on_failure.pop_all()
                    self._idle.append(connection)
        except http.client.InvalidURL as error:
            raise ValueError(f"{error}; percent-encode the path") from error
        except (OSError, http.client.HTTPException) as error:
            raise _transport_error(node, error, was_sent=connection is not None) from error
        if response.status >= 300:
            raise _response_error(response, content, node)
        try:
            return json.loads(content)
        except ValueError as error:
            message = f"the response of {node} is not JSON; check the endpoint and the route"
            raise Error("bad_response", message, "unknown") from error

    def _connect(self, node: _Endpoint, timeout: float) -> _Connection:
        with contextlib.suppress(IndexError):
            while True:
                connection = self._idle.pop()
                if connection.node == node and connection.is_reusable():
                    return connection
                connection.close()
        return _Connection(node, self._tls, timeout)

    @contextlib.contextmanager
    def _bounded(
        self, connection: _Connection, request: _Request, timeout: float, deadline: _Deadline
    ) -> Iterator[None]:
        """Limits the wait for a response. A lock request may wait for long, so its node is probed
        instead: a frozen node keeps the connection open."""
        if request.wait_until is None:
            connection.socket.settimeout(timeout)
            yield
            return
        wait = min(max(request.wait_until - _now(), 0), _MAX_LOCK_WAIT)
        connection.socket.settimeout(wait + self.timeout)
        has_response, interrupting = threading.Event(), threading.Lock()

        def probe() -> None:
            while not has_response.wait(timeout / 2):
                try:
                    with contextlib.closing(self._connect(connection.node, timeout)) as other:
                        other.socket.settimeout(timeout)
                        if other.send("GET", "/readyz", None, {}).status == 200:
                            # Time in the queue of a working node is not an outage.
                            deadline.restart()
                except (OSError, http.client.HTTPException):
                    with interrupting:
                        if not has_response.is_set():
                            connection.interrupt()
                    return

        threading.Thread(target=probe, name="quoin lock probe", daemon=True).start()
        try:
            yield
        finally:
            with interrupting:
                has_response.set()


# The client


class Client:
    """A cluster's client, which threads may share. It connects at its first request.

    `endpoints` are URLs, as a list or separated by commas. Log in with `user` and a `password` or
    `password_file`, with a `token`, or with a client certificate (`cert` and `key`). `cacert` is
    the cluster's CA certificate. A call retries for at most `timeout` seconds.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str],
        *,
        user: str | None = None,
        password: str | None = None,
        password_file: _File | None = None,
        token: str | None = None,
        cacert: _File | None = None,
        cert: _File | None = None,
        key: _File | None = None,
        timeout: float = 15,
    ) -> None:
        texts = endpoints.split(",") if isinstance(endpoints, str) else endpoints
        nodes = list(dict.fromkeys(map(_Endpoint.parse, texts)))
        if not nodes:
            raise ValueError("endpoints is empty; list the cluster's nodes")
        if not 0 < timeout <= _MAX_TIMEOUT:
            raise ValueError(f"timeout must be over 0 and at most {_MAX_TIMEOUT:g} seconds")
        if "" in (user, password, password_file, token, cacert, cert, key):
            raise ValueError("a credential or file name is empty; give it a value, or omit it")
        if (password is not None) + (password_file is not None) != (user is not None):
            raise ValueError("give user together with either password or password_file")
        if user and token:
            raise ValueError("give either user or token, not both")
        if key and not cert:
            raise ValueError("key needs cert, the client certificate")
        uses_tls = cacert or cert or any(node.scheme == "https" for node in nodes)
        for node in nodes:
            if (user or token) and not (uses_tls or node.scheme or node.is_loopback):
                raise ValueError(
                    f"credentials would reach {node} without TLS; write https://{node}, "
                    f"or http://{node} to allow that"
                )

        def tls() -> ssl.SSLContext | None:
            if not uses_tls:
                return None
            try:
                context = ssl.create_default_context(cafile=cacert)
                if cert:
                    context.load_cert_chain(cert, key)
            except OSError as error:
                files = ", ".join(str(file) for file in (cacert, cert, key) if file)
                raise OSError(f"cannot load the PEM files {files}: {error}") from error
            return context

        def login() -> dict[str, str]:
            secret = _read_password(password_file) if password_file else password
            return {"user": user or "", "password": secret or ""}

        self._transport = _Transport(nodes, tls, login if user else None, token, timeout)

    @classmethod
    def from_environment(cls, *, timeout: float = 15) -> Client:
        """Reads the variables that kvctl reads: QUOIN_ENDPOINTS, QUOIN_USER, QUOIN_PASSWORD_FILE,
        QUOIN_CACERT, QUOIN_CERT, and QUOIN_CERT_KEY or QUOIN_KEY."""

        def read(name: str) -> str | None:
            if (value := os.environ.get(name)) == "":
                raise ValueError(f"${name} is empty; give it a value, or unset it")
            return value

        if (endpoints := read("QUOIN_ENDPOINTS")) is None:
            raise ValueError("$QUOIN_ENDPOINTS is not set; set it to the nodes' URLs")
        user, password_file = read("QUOIN_USER"), read("QUOIN_PASSWORD_FILE")
        if (user is None) != (password_file is None):
            raise ValueError("set both $QUOIN_USER and $QUOIN_PASSWORD_FILE, or neither")
        cert, key = read("QUOIN_CERT"), read("QUOIN_CERT_KEY")
        # Under `kvctl watch`, QUOIN_KEY is the key that changed.
        if cert and not key and os.environ.get("QUOIN_KEY") != os.environ.get("QUOIN_WATCH_KEY"):
            key = read("QUOIN_KEY")
        return cls(
            endpoints, user=user, password_file=password_file, cacert=read("QUOIN_CACERT"),
            cert=cert, key=key, timeout=timeout,
        )  # fmt: skip

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the idle connections. Watches, leases and locks have their own `with` blocks."""
        self._transport.close()

    def get(self, key: str | bytes, *, revision: int | None = None) -> Item | None:
        """Returns the key, now or at a past `revision`, or None if it does not exist."""
        query = {"revision": revision}
        try:
            return _decode_item(self.request("GET", f"/v1/kv/{_segment(key)}", query=query))
        except NotFound:
            return None

    def get_prefix(self, prefix: str | bytes) -> Items:
        """Returns all keys that start with `prefix`."""
        items, cursor = Items(), None
        while True:
            page = self.request("GET", "/v1/kv", query={"prefix": _bytes(prefix), "cursor": cursor})
            items.extend(map(_decode_item, page["items"]))
            if not page["more"]:
                items.revision = page["revision"]
                return items
            cursor = page["cursor"]

    def put(
        self,
        key: str | bytes,
        value: str | bytes,
        *,
        lease: Lease | int | None = None,
        ttl: float | None = None,
        if_revision: int | None = None,
        lock: Lock | None = None,
        idempotency_key: str | None = None,
    ) -> int:
        """Sets a key, and returns the new revision.

        The key is deleted when its `lease` ends, or after `ttl`. The write raises CompareFailed
        unless the key's `mod_revision` is `if_revision` (0 for a key that must not exist), and
        LockLost unless `lock` is still held.
        """
        query = {
            "lease": lease.id if isinstance(lease, Lease) else lease,
            "ttl": None if ttl is None else _duration(ttl),
        }
        request = _Request(
            _Kind.KEYED_WRITE, "PUT", f"/v1/kv/{_segment(key)}", query, _bytes(value),
            if_revision, lock, idempotency_key,
        )  # fmt: skip
        return int(self._transport.call(request)["revision"])

    def delete(
        self,
        key: str | bytes,
        *,
        if_revision: int | None = None,
        lock: Lock | None = None,
        idempotency_key: str | None = None,
    ) -> bool:
        """Deletes a key, and returns whether it existed."""
        request = _Request(
            _Kind.KEYED_WRITE, "DELETE", f"/v1/kv/{_segment(key)}", if_revision=if_revision,
            lock=lock, idempotency_key=idempotency_key,
        )  # fmt: skip
        return bool(self._transport.call(request)["deleted"])

    def delete_prefix(
        self, prefix: str | bytes, *, lock: Lock | None = None, idempotency_key: str | None = None
    ) -> int:
        """Deletes the keys that start with `prefix`, which must not be empty. Returns how many."""
        request = _Request(
            _Kind.KEYED_WRITE, "DELETE", "/v1/kv", {"prefix": _bytes(prefix)}, lock=lock,
            idempotency_key=idempotency_key,
        )  # fmt: skip
        return int(self._transport.call(request)["deleted"])

    def add(
        self,
        key: str | bytes,
        by: int = 1,
        *,
        lock: Lock | None = None,
        idempotency_key: str | None = None,
    ) -> int:
        """Adds to a counter, which starts at 0, and returns the sum."""
        request = _Request(
            _Kind.KEYED_WRITE, "POST", f"/v1/kv/{_segment(key)}/add", body={"by": by}, lock=lock,
            idempotency_key=idempotency_key,
        )  # fmt: skip
        return int(self._transport.call(request)["value"])

    def txn(
        self,
        *,
        compare: Sequence[Mapping[str, Any]] = (),
        success: Sequence[Mapping[str, Any]] = (),
        failure: Sequence[Mapping[str, Any]] = (),
        lock: Lock | None = None,
        idempotency_key: str | None = None,
    ) -> dict[str, Any]:
        """Runs a transaction. Its arguments and result are the JSON of POST /v1/txn."""
        body = {"compare": compare, "success": success, "failure": failure}
        # An idempotency key would give a read a log entry.
        is_read = all("range" in step for step in (*success, *failure))
        request = _Request(
            _Kind.READ if is_read else _Kind.KEYED_WRITE, "POST", "/v1/txn", body=body, lock=lock,
            idempotency_key=idempotency_key,
        )  # fmt: skip
        return dict(self._transport.call(request))

    def watch(
        self,
        prefix: str | bytes | None = None,
        *,
        key: str | bytes | None = None,
        from_revision: int | None = None,
        existing: bool = False,
    ) -> Watch:
        """Returns the changes to a `prefix` or one `key`, from now or from `from_revision`.

        With `existing`, the watch first returns a put for each key that exists now.
        """
        if existing and from_revision is not None:
            raise ValueError("give either existing or from_revision, not both")
        if prefix is not None and key is None:
            selection = {"prefix": _bytes(prefix)}
        elif key is not None and prefix is None:
            selection = {"key": _bytes(key)}
        else:
            raise ValueError("give either prefix or key")
        items = Items()
        if existing and prefix is not None:
            items = self.get_prefix(prefix)
        elif existing:
            page = self.request("GET", "/v1/kv", query=selection)
            items.extend(map(_decode_item, page["items"]))
            items.revision = page["revision"]
        start = items.revision + 1 if existing else from_revision
        return Watch(self._transport, selection, start, items)

    def lease(self, ttl: float = 10) -> Lease:
        """Grants a lease, and renews it until it is released."""
        request = _Request(_Kind.KEYED_WRITE, "POST", "/v1/leases", body={"ttl": _duration(ttl)})
        sent = _now()
        return Lease(self._transport, self._transport.call(request), sent)

    def lock(
        self,
        name: str,
        *,
        ttl: float = 10,
        wait: float | None = None,
        value: str | bytes | None = None,
        slots: int = 1,
    ) -> Lock:
        """Acquires a lock, and renews it until it is released. Locks are not reentrant.

        Raises Locked after `wait` seconds; by default it waits as long as the cluster works.
        `value` describes the holder, by default as host and process. `slots` makes the lock a
        semaphore, which has no value.
        """
        if value is None:
            value = f"{socket.gethostname()} pid {os.getpid()}" if slots == 1 else ""
        end = _now() + (math.inf if wait is None else wait)
        body = {"ttl": _duration(ttl), "slots": slots} | _encode_value(value)
        while True:
            path, sent = f"/v1/locks/{_segment(name)}", _now()
            request = _Request(_Kind.KEYED_WRITE, "POST", path, body=body, wait_until=end)
            try:
                return Lock(self._transport, self._transport.call(request), sent, name)
            except (Locked, LeaseNotFound, LockLost) as error:
                # A semaphore with other slots fails at once, and for good.
                if isinstance(error, Locked) and (not error.retryable or _now() >= end):
                    raise
                if _now() >= end:
                    message = f"the lease expired before the lock {name} was acquired; try again"
                    raise Locked("locked", message, retryable=True) from error
            time.sleep(max(min(end - _now(), _MAX_BACKOFF), 0))

    def sessions(self, prefix: str, *, ttl: float = 1800) -> Sessions:
        """Returns the web sessions under an application's key `prefix`, such as "shop/".

        A session that this object creates expires after it has been idle for `ttl`.
        """
        return Sessions(self._transport, prefix, ttl)

    def request(
        self, method: str, path: str, *, query: Mapping[str, object] | None = None, body: Any = None
    ) -> Any:
        """Calls any route that responds with JSON, such as "/v1/cluster". `body` is sent as JSON
        unless it is bytes. Only a GET is resent after an attempt with an unknown outcome."""
        kind = _Kind.READ if method == "GET" else _Kind.SINGLE_WRITE
        return self._transport.call(_Request(kind, method, path, query or {}, body))


class Watch:
    """An iterator of events in order, without gaps or repeats. It resumes on any node, and waits
    out outages. It raises Compacted if the history no longer has its next event.

    All events up to `revision` have been returned, so a later watch can continue after it. It is 0
    until the `existing` keys have been returned.
    """

    def __init__(
        self, transport: _Transport, selection: Mapping[str, bytes], start: int | None, items: Items
    ) -> None:
        self._transport, self._selection, self._next_revision = transport, selection, start
        self._events = deque(Event(i.value, i.key, i.mod_revision, False) for i in items)
        self._connection: _Connection | None = None
        self._closed = threading.Event()
        self._reading = threading.Lock()
        self.revision = 0
        # The first response fixes the start, so that no later write is missed.
        self._receive(_Deadline(transport.timeout))
        self._update_revision()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Event:
        with self._reading:
            while not self._events and not self._closed.is_set():
                self._update_revision()
                self._receive(None)
            if self._closed.is_set():
                self._disconnect()
                raise StopIteration
            event = self._events.popleft()
            self._update_revision()
            return event

    def close(self) -> None:
        """Ends the iteration, also in another thread."""
        self._closed.set()
        if connection := self._connection:
            connection.interrupt()
        # Otherwise the reading thread disconnects.
        if self._reading.acquire(blocking=False):
            self._disconnect()
            self._reading.release()

    def _update_revision(self) -> None:
        if not self._events and self._next_revision:
            self.revision = self._next_revision - 1

    def _disconnect(self) -> None:
        connection, self._connection = self._connection, None
        if connection:
            connection.close()

    def _receive(self, deadline: _Deadline | None) -> None:
        """Receives one revision or notification, unless the watch is closed first."""
        failures = 0
        while not self._closed.is_set():
            try:
                return self._read_revision(self._connection or self._open(deadline))
            except BaseException as error:
                self._disconnect()
                is_temporary = isinstance(error, Error) and error.retryable
                if not is_temporary or (deadline and deadline.remaining < _MAX_BACKOFF):
                    raise
                _log.debug("a watch resumes after: %s", error)
            failures += 1
            self._closed.wait(_backoff(failures))

    def _open(self, deadline: _Deadline | None) -> _Connection:
        query = {
            **self._selection,
            "from_revision": self._next_revision,
            "progress_ms": round(_PROGRESS_INTERVAL * 1000),
        }
        request = _Request(_Kind.READ, "GET", "/v1/watch", query, is_stream=True)
        connection: _Connection = self._transport.call(
            request, deadline or _Deadline(self._transport.timeout, self._closed)
        )
        connection.socket.settimeout(_WATCH_SILENCE)
        self._connection = connection
        return connection

    def _read_revision(self, connection: _Connection) -> None:
        """A large revision has several lines. It counts only once all of them have arrived."""
        events: list[Event] = []
        while True:
            line = self._read_line(connection)
            events += (
                Event(
                    _decode_bytes(fields, "value"), _decode_name(fields, "key"), line["revision"],
                    fields["type"] == "delete",
                )
                for fields in line.get("events", ())
            )  # fmt: skip
            if not line.get("more"):
                self._events += events
                self._next_revision = max(self._next_revision or 0, line["revision"] + 1)
                return

    def _read_line(self, connection: _Connection) -> Any:
        try:
            text = connection.response.readline() if connection.response else b""
            if not text.endswith(b"\n"):
                raise ConnectionError("the watch has ended")
            line = json.loads(text)
            if "error" not in line:
                return line
            error = _decode_error(line)
            # The next connection logs in again, or fails for good.
            error.retryable |= isinstance(error, Unauthenticated)
        except (OSError, ValueError, http.client.HTTPException) as failure:
            error = _transport_error(connection.node, failure, was_sent=True)
            error.retryable = True
        if isinstance(error, Unavailable) and not self._closed.is_set():
            self._transport.avoid(connection.node)
        raise error


class Lease:
    """A lease that a background thread renews. A `with` block releases it.

    `lost` is set if the cluster rejects a renewal, or before the lease can expire if none succeeds.
    """

    def __init__(self, transport: _Transport, grant: Any, sent: float) -> None:
        self.id: int = grant["lease"]
        self.ttl: float = grant["ttl_ms"] / 1000
        self.lost = threading.Event()
        self._transport = transport
        self._released = threading.Event()
        # The cluster counts the TTL from some time after the request was sent.
        self._renewed = sent
        # The first renewal may itself have waited out an outage.
        for _ in range(2):
            if _now() - self._renewed > self.ttl / 3:
                self._renew(transport.timeout)
        threading.Thread(target=self._keep_alive, name="quoin lease", daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        """Raises the loss, unless the block has raised an exception of its own."""
        self.release()
        if kind is None and self.lost.is_set():
            raise self._loss()

    @property
    def held(self) -> bool:
        """Unlike `lost`, this reads the clock, so it is also right just after a long pause."""
        if self._released.is_set():
            return False
        if self._remaining <= 0:
            self.lost.set()
        return not self.lost.is_set()

    def check(self) -> None:
        """Unless it is `held`, raises LeaseNotFound, or LockLost for a lock."""
        if not self.held:
            raise self._loss()

    def release(self) -> None:
        """Revokes the lease, which deletes its keys. If that fails, it is left to expire."""
        if self._released.is_set():
            return
        was_held = self.held
        self._released.set()
        deadline = _Deadline(min(self._transport.timeout, max(self._remaining, 1)))
        path = f"/v1/leases/{self.id}"
        try:
            try:
                revoke = _Request(_Kind.KEYED_WRITE, "DELETE", path, lock=self._fence)
                self._transport.call(revoke, deadline)
            except LockLost:
                # Deleting a holder's key leaves its lease, and other keys that are attached to it.
                self.lost.set()
                self._transport.call(_Request(_Kind.KEYED_WRITE, "DELETE", path), deadline)
        except LeaseNotFound:
            self.lost.set()
        except Error as error:
            if was_held:
                _log.warning("cannot release %s, which will expire: %s", self, error)

    def __str__(self) -> str:
        return f"the lease {self.id}"

    @property
    def _fence(self) -> Lock | None:
        return None

    @property
    def _remaining(self) -> float:
        return self._renewed + self.ttl * _TRUSTED_TTL - _now()

    def _loss(self) -> Error:
        return LeaseNotFound("lease_not_found", f"{self} has ended, or was not renewed in time")

    def _renew(self, timeout: float) -> None:
        sent, path = _now(), f"/v1/leases/{self.id}/renew"
        # A lost response leaves nothing to resolve, as with a read.
        request = _Request(_Kind.READ, "POST", path, lock=self._fence)
        self._transport.call(request, _Deadline(timeout))
        self._renewed = sent

    def _keep_alive(self) -> None:
        cause = "this process was paused"
        due = self._renewed + self.ttl / 3
        while not self._released.wait(min(due - _now(), self._remaining)) and self.held:
            try:
                self._renew(min(self._remaining, self._transport.timeout))
                due = self._renewed + self.ttl / 3
            except (LeaseNotFound, LockLost) as error:
                cause = str(error)
                if not self._released.is_set():
                    self.lost.set()
                break
            except Error as error:
                # Even a rejected password may be replaced in time.
                cause, due = str(error), _now() + min(self.ttl / 10, _MAX_BACKOFF)
        if self.lost.is_set():
            _log.warning("lost %s: %s", self, cause)


class Lock(Lease):
    """A held lock. Pass it to a write as `lock`, and the write fails once the lock is lost.

    `token` is its fencing token, which is larger than that of every earlier holder.
    """

    def __init__(self, transport: _Transport, grant: Any, sent: float, name: str) -> None:
        self.name = name
        self.token: int = grant["token"]
        super().__init__(transport, grant, sent)

    def __str__(self) -> str:
        return f"the lock {self.name}"

    @property
    def _fence(self) -> Lock:
        return self

    def _loss(self) -> Error:
        return LockLost("lock_lost", f"{self} is no longer held, and another client may have it")


class Sessions:
    """The web sessions of one application. Reading or writing a session resets its idle timeout."""

    def __init__(self, transport: _Transport, prefix: str, ttl: float) -> None:
        self._transport, self._ttl = transport, ttl
        self._query = {"prefix": _bytes(prefix)}

    def create(self, value: str | bytes = "", *, user: str = "") -> Session:
        """Creates a session. `end_all` finds it by its `user`."""
        body = {"ttl": _duration(self._ttl), "user": user} | _encode_value(value)
        request = _Request(_Kind.KEYED_WRITE, "POST", "/v1/websessions", self._query, body)
        created = self._transport.call(request)
        return Session(_bytes(value), created["id"], user, created["revision"])

    def get(self, id: str | None) -> Session | None:
        """Returns None if there is no such session. `id` may be any cookie that a visitor sent."""
        try:
            request = _Request(_Kind.READ, "GET", self._path(id), self._query)
            return _decode_session(self._transport.call(request))
        except NotFound:
            return None

    def put(self, id: str, value: str | bytes, *, if_revision: int | None = None) -> int:
        """Replaces the value, and returns the session's new revision. Raises NotFound if the
        session has ended, and CompareFailed if it is not at `if_revision`."""
        request = _Request(
            _Kind.KEYED_WRITE, "PUT", self._path(id), self._query, _encode_value(value), if_revision
        )
        return int(self._transport.call(request)["revision"])

    def update(self, id: str | None, change: Callable[[Session], str | bytes]) -> Session | None:
        """Stores the value that `change` returns, and calls it again after a concurrent write.
        Returns the new state, or None if there is no such session."""
        session = self.get(id)
        while session:
            value = _bytes(change(session))
            try:
                revision = self.put(session.id, value, if_revision=session.revision)
                return Session(value, session.id, session.user, revision)
            except CompareFailed as error:
                session = error.current if isinstance(error.current, Session) else None
            except NotFound:
                break
        return None

    def end(self, id: str | None) -> None:
        """Deletes the session, if it exists."""
        try:
            request = _Request(_Kind.REPEATABLE_WRITE, "DELETE", self._path(id), self._query)
            self._transport.call(request)
        except (NotFound, LeaseNotFound, OutcomeUnknown) as error:
            if error.code not in ("not_found", "lease_not_found"):
                raise

    def end_all(self, user: str) -> None:
        """Deletes all sessions of a user."""
        query = self._query | {"user": _bytes(user)}
        self._transport.call(_Request(_Kind.REPEATABLE_WRITE, "DELETE", "/v1/websessions", query))

    @staticmethod
    def _path(id: str | None) -> str:
        if id is None or not re.fullmatch("[0-9a-f]{32}", id):
            raise NotFound("not_found", "that is not a session ID; create a new session")
        return f"/v1/websessions/{id}"
