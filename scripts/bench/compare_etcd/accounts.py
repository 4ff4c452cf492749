"""Users and login tokens, through etcd's JSON gateway, which both systems serve."""

import base64
import json
import secrets

from testbed.http_client import HTTPClient

ROOT = "root"
# The restricted user that sends the loads, and the name of its role.
USER = "app"
_PREFIXES = ("key-", "document-", "/pods/", "/guarded/", "started", "failover")
_PASSWORD = secrets.token_hex(16)


def enable(client: HTTPClient) -> None:
    add_user(client)
    _call(client, "user/add", name=ROOT, password=_PASSWORD)
    _call(client, "user/grant", user=ROOT, role=ROOT)
    _call(client, "enable")
    status, _ = client.request("POST", "/v3/kv/range", '{"key":"AA=="}')
    if status == 200:
        raise RuntimeError("authentication was enabled, but an anonymous read succeeded")


def add_user(client: HTTPClient) -> None:
    _call(client, "user/add", name=USER, password=_PASSWORD)
    _call(client, "role/add", name=USER)
    for prefix in _PREFIXES:
        start, end = (
            base64.b64encode(key.encode()).decode()
            for key in (prefix, prefix[:-1] + chr(ord(prefix[-1]) + 1))
        )
        permission = {"permType": "READWRITE", "key": start, "range_end": end}
        _call(client, "role/grant", name=USER, perm=permission)
    _call(client, "user/grant", user=USER, role=USER)


def log_in(client: HTTPClient, user: str) -> str:
    return _call(client, "authenticate", name=user, password=_PASSWORD)["token"]


def _call(client: HTTPClient, method: str, **request: object) -> dict[str, str]:
    status, body = client.request("POST", f"/v3/auth/{method}", json.dumps(request))
    if status != 200:
        raise ConnectionError(f"/v3/auth/{method} returned {status}: {body[:200]!r}")
    return json.loads(body)
