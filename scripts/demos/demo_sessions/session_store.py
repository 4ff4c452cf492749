"""The few requests that the shop makes of a Quoin cluster; see docs/guides/COORDINATION.md."""

import json
import urllib.error
import urllib.parse
import urllib.request
from typing import Any

_SECONDS = 10
# Permissions on this prefix keep the shop's sessions from other applications.
_PREFIX = "prefix=shop/"
_NOT_FOUND = 404
_CONDITION_FAILED = 412


class Changed(Exception):
    """Somebody else has changed it since it was read."""


def _session_path(session: str) -> str:
    return f"websessions/{urllib.parse.quote(session, safe='')}?{_PREFIX}"


class Cluster:
    """A cluster, at its address: whichever node leads answers there."""

    def __init__(self, address: str) -> None:
        self._address = address

    def ask(
        self, method: str, path: str, body: object = None, **headers: str
    ) -> dict[str, Any] | None:
        """The answer as JSON; None when there is no such thing."""
        data = None if body is None else json.dumps(body).encode()
        names = {name.replace("_", "-"): value for name, value in headers.items()}
        request = urllib.request.Request(
            f"http://{self._address}/v1/{path}", data=data, headers=names, method=method
        )
        try:
            with urllib.request.urlopen(request, timeout=_SECONDS) as response:
                answer: dict[str, Any] = json.load(response)
                return answer
        except urllib.error.HTTPError as error:
            if error.code == _NOT_FOUND:
                return None
            if error.code == _CONDITION_FAILED:
                raise Changed from error
            raise

    def begin_session(self, user: str, value: object) -> str:
        wish = {"ttl": "30m", "user": user, "value": json.dumps(value)}
        answer = self.ask("POST", f"websessions?{_PREFIX}", wish)
        if answer is None:
            raise LookupError("this cluster has no sessions: is it older than the shop?")
        return str(answer["id"])

    def read_session(self, session: str) -> tuple[str, Any, int] | None:
        """The user, what was kept of the visit, and its revision."""
        answer = self.ask("GET", _session_path(session))
        if answer is None:
            return None
        return answer["user"], json.loads(answer["value"]), answer["revision"]

    def change_session(self, session: str, value: object, revision: int) -> None:
        self.ask(
            "PUT", _session_path(session), {"value": json.dumps(value)}, If_Match=str(revision)
        )

    def end_session(self, session: str) -> None:
        self.ask("DELETE", _session_path(session))
