"""One successful call of each operation, validated by schemathesis.

Generated requests seldom name a lease, lock or member that exists, so on their own they would leave
many response schemas unchecked.
"""

import base64
import json
import re
import subprocess
import sys
from typing import Any

import jsonschema_rs  # type: ignore[import-not-found]
import schemathesis  # type: ignore[import-not-found]

# Only their errors are checked. A CA update must be signed with the CA's key, and the others need a
# host that holds addresses, which the runbook's pin drill has.
WITHOUT_SUCCESS = {
    "updateCA",
    "pinAddress",
    "forcePinAddress",
    "forceUnpinAddress",
    "takeAddress",
    "releaseAddress",
}


class Caller:
    def __init__(self, document: dict[str, Any], url: str, ca: str, password: str) -> None:
        self._schema = schemathesis.openapi.from_dict(document)
        self.password = password
        self._options = {"base_url": url, "verify": ca, "auth": ("root", password)}
        self._uncalled = {
            operation["operationId"]
            for item in document["paths"].values()
            for operation in item.values()
        }

    def __call__(self, name: str, path: Any = None, status: int = 200, **parts: Any) -> Any:
        """Returns the response's JSON, if it has any. `path` is the path parameter."""
        operation = self._schema.find_operation_by_id(name)
        names = re.findall(r"{(\w+)}", operation.path)
        case = operation.Case(path_parameters=dict.fromkeys(names, path), **parts)
        response = case.call(**self._options)
        if response.status_code != status:
            sys.exit(f"{operation.label}: {response.status_code}, not {status}: {response.text}")
        case.validate_response(response, checks=self._checks())
        if status == 200:
            self._uncalled.discard(name)
        content_type = response.headers.get("content-type")
        if content_type == ["application/x-ndjson"]:
            self._validate_lines(operation, response.text)
        return response.json() if content_type == ["application/json"] else None

    def remaining_reads(self) -> None:
        """Calls the GET operations without a path parameter that have had no call yet."""
        for name in sorted(self._uncalled):
            operation = self._schema.find_operation_by_id(name)
            if operation.method.upper() == "GET" and "{" not in operation.path:
                self(name)

    def check_coverage(self) -> None:
        if missing := sorted(self._uncalled - WITHOUT_SUCCESS):
            sys.exit(f"add a call to {__file__} for: {', '.join(missing)}")
        print(f"Validated a successful call of each operation but {', '.join(WITHOUT_SUCCESS)}.")

    @staticmethod
    def _checks() -> list[Any]:
        checks = schemathesis.checks
        return [
            checks.status_code_conformance,
            checks.content_type_conformance,
            checks.response_headers_conformance,
            checks.response_schema_conformance,
        ]

    def _validate_lines(self, operation: Any, text: str) -> None:
        """schemathesis does not look into NDJSON."""
        content = operation.definition.raw["responses"]["200"]["content"]
        components = {"components": self._schema.raw_schema["components"]}
        for line in text.splitlines():
            jsonschema_rs.validate(
                content["application/x-ndjson"]["schema"] | components, json.loads(line)
            )


def call_operations(call: Caller) -> None:
    for calls in (keys, leases, locks, web_sessions, users, addresses, cluster):
        calls(call)


def keys(call: Caller) -> None:
    first = call("putKey", "a", body=b"1", query={"prev": "true"})["revision"]
    call("putKey", "a", body=b"\xff", query={"prev": "true"}, headers={"Idempotency-Key": "once"})
    call("putKey", "a", status=412, body=b"2", headers={"If-None-Match": "*"})
    call("setQuota", query={"prefix": "a", "size": 1000, "keys": 10})
    call("listQuotas")
    call("deleteQuota", query={"prefix": "a"})
    call("getKey", "a")
    call("getKey", "a", query={"raw": "true"})
    call("getKey", "a", status=304, headers={"If-None-Match": "*"})
    call("incrementKey", "b", body={"by": -5})
    call("listKeys", query={"limit": 1})
    steps = [
        {"put": {"key": "b", "value": "x", "prev": True}},
        {"range": {"prefix": ""}},
        {"txn": {"success": [{"delete": {"key": "a", "prev": True}}]}},
    ]
    call("runTransaction", body={"compare": [{"key": "c", "version": 0}], "success": steps})
    call("deleteKey", "b", query={"prev": "true"})
    call("deleteKeys", query={"prefix": "a"})
    watch = {"from_revision": first, "prev": "true", "progress_ms": 100, "timeout_ms": 500}
    call("watch", query=watch)
    call("getOutcome", "once")
    call("settleOutcome", "never")
    call("getMoment", query={"written": first})
    call("compact", body={"revision": first})
    call("bumpRevision", body={"revision": 1000})
    call("callEtcd", "kv/range", body={"key": "YQ=="})
    call("callEtcd", "kv/range", status=400, body={})


def leases(call: Caller) -> None:
    lease = call("grantLease", body={"ttl": "1m"})["lease"]
    call("putKey", "leased", body=b"", query={"lease": lease})
    call("renewLeases", body={"leases": [lease, 1]})
    call("listLeases")
    for name in ("renewLease", "getLease", "revokeLease"):
        call(name, lease)


def locks(call: Caller) -> None:
    token = call("acquireLock", "lock", body={"ttl": "1m"})["token"]
    call("getLock", "lock")
    call("releaseLock", "lock", query={"token": token})
    call("watchElection", "election", query={"timeout_ms": 200})
    token = call("campaign", "election", body={"ttl": "1m", "value": "a"})["token"]
    call("proclaim", "election", body={"value": "b"}, query={"token": token})
    call("getElectionLeader", "election")
    call("watchElection", "election", query={"timeout_ms": 200})
    call("resign", "election", query={"token": token})


def web_sessions(call: Caller) -> None:
    session = call("createWebSession", body={"user": "ann"})["id"]
    call("updateWebSession", session, body={"value": "a"})
    call("updateWebSession", session, status=412, body={"value": "b"}, headers={"If-Match": "1"})
    call("getWebSession", session)
    call("deleteWebSession", session)
    call("deleteWebSessions", query={"user": "ann"})


def users(call: Caller) -> None:
    call("addRole", body={"name": "web"})
    call("grantPermission", "web", body={"prefix": "web/", "access": "read"})
    call("addUser", body={"name": "ann"})
    call("setPassword", "ann", body={"password": "example"})
    call("grantRole", "ann", body={"role": "web"})
    call("logIn", body={"user": "ann", "password": "example"})
    call("issueCertificate", "ann", body={"valid_for": "1d"})
    call("revokeUserTokens", "ann")
    # With an overlap, the same password changes nothing, so root's later calls are not ended.
    same = {"old_password": call.password, "password": call.password}
    call("changeOwnPassword", body=same | {"overlap": "1h"})
    for name in ("listUsers", "listRoles", "getAuth"):
        call(name)
    call("revokePermission", "web", body={"prefix": "web/"})
    call("revokeRole", "ann", body={"role": "web"})
    call("deleteUser", "ann")
    call("deleteRole", "web")


def addresses(call: Caller) -> None:
    address = "192.0.2.50"
    call("setAddress", body={"address": address, "check": "tcp://127.0.0.1:7381", "nodes": [1, 2]})
    call("moveAddress", address, body={"to": 2})
    call("unpinAddress", address)
    call("forcePinAddress", address, status=400)
    call("forceUnpinAddress", address, status=400)
    call("takeAddress", address, status=400)
    call("releaseAddress", address, status=400)
    call("drainMember", 3)
    call("listAddresses")
    call("listLocalAddresses")
    call("undrainMember", 3)
    call("removeAddress", address)


def cluster(call: Caller) -> None:
    call("takeSnapshot")
    call("announceVIP")
    call("getLivenessCheck", "serializable_read")
    call("getReadinessCheck", "linearizable_read")
    call("listRoutes")
    call("listRoutes", headers={"Accept": "text/html"})
    call("getDashboardFile", "page.js")
    call("raiseLevel", body={"level": call("getCluster")["level"]})
    call("dismissEpoch", body={"epoch": 2, "epoch_id": 77})
    call.remaining_reads()
    call("transferLeadership")


def call_destructive_operations(call: Caller) -> None:
    """These come last, because they change the membership and authentication."""
    # A join token ends in the CA's fingerprint (32 bytes) and the secret.
    token = subprocess.check_output(["kvctl", "member", "token"], text=True).strip()
    secret = base64.urlsafe_b64decode(token.rpartition("/")[2])[32:]
    call("join", body={"secret": base64.urlsafe_b64encode(secret).decode().rstrip("=")})
    call("demoteMember", 3)
    call("promoteMember", 3)
    call("setMemberAddress", 3, body={"peer": "localhost:7393", "client": "localhost:7383"})
    member = {"id": 4, "peer": "127.0.0.1:7394", "client": "127.0.0.1:7384", "disk": "d1f2e"}
    call("addMember", body=member | {"learner": True})
    call("removeMember", 4)
    call("revokeTokens")
    call("disableAuth")
    call("enableAuth")
