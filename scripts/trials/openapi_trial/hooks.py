"""Keeps the cluster usable under generated requests, and lists the accepted differences.

Destructive operations still get generated requests, with these restrictions:

- Removing, demoting, readdressing or replacing a member never names a running node.
- Deleting a user, changing a password, or revoking a role or tokens never names root.
- POST /v3 never names a method of etcd, whose messages the document does not describe.
- A quota is set only on a prefix that no other request uses.
- POST /v1/auth/disable is excluded in schemathesis.toml.

successful_calls.py calls them with real targets.
"""

import re
from typing import Any

import schemathesis  # type: ignore[import-not-found]

MEMBER_CHANGES = {"removeMember", "demoteMember", "setMemberAddress"}
USER_CHANGES = {"deleteUser", "setPassword", "revokeRole", "revokeUserTokens"}
STREAMS = {"watch", "watchElection"}
WAIT_MS = 100

# Rules that a schema cannot express. A valid request may get 400 with one of these messages.
SEMANTIC_ERRORS = [
    # Combinations of parameters or fields.
    r"^specify |^key can be combined |^this would delete every key",
    r"^(after|ttl) cannot be combined |^start must sort before end|each once,",
    r"^(a )?key must not be empty|^a comparison (needs|must have)|^value cannot be set",
    r"^an address with the policy follow|^interval must be at least|^a member cannot replace",
    r"^the only precondition that|^If-None-Match must be|^the key range is empty",
    r"\w+ needs (a hook|a unit|a check|a backend_check|an HTTP path)|a balancer needs",
    r"must list each \w+ once|must have the address's IP version|must (differ from|not also be)",
    # The values of durations, addresses and opaque strings.
    r"ttl (of|must be) at least|a (time|duration) (such as|up to a day)|^a put needs a key",
    r"^address must be a unicast|^(peer|client) must be|a check of the node|cursor",
    r"expected IP:PORT|^(unit|backend_check|stop_timeout) must be|verify_interval must be at least",
    r"^resume is not a lease ID|^a quota needs|^prefix must end with|of a session prefix",
    r"^valid_for must be from|^overlap is at most|^prefix or start is empty",
    # The cluster's state.
    r"^the cluster has a quorum|would give up leadership at once",
    r"^a grouped address or a unit can belong|is an address of node \d",
    r"^node \d+ (is|already uses)|revision does not exist yet|support feature level",
    r"^the join token|^the update is not signed|maximum number of members|^the user root ",
    r"^cannot dismiss recovery epoch|^epoch or epoch_id is out of range",
]


def operation_id(case: Any) -> str:
    return str(case.operation.definition.raw["operationId"])


def is_running_node(value: Any) -> bool:
    return re.fullmatch("0*[123]", str(value)) is not None


def shorten(values: Any, name: str, most: int | None = None) -> None:
    """Replaces a valid duration with a short one; an invalid one stays invalid."""
    match = isinstance(values, dict) and re.fullmatch(
        r"([0-9]+)(ms|s|m|h|d)?", str(values.get(name))
    )
    if match and (most is None or (not match[2] and WAIT_MS < int(match[1]) <= most)):
        values[name] = type(values[name])(WAIT_MS)


def without_fractions(value: Any) -> Any:
    """JSON Schema counts 1.0 as an integer. The server does not, as the document says."""
    if isinstance(value, dict):
        return {name: without_fractions(item) for name, item in value.items()}
    if isinstance(value, list):
        return [without_fractions(item) for item in value]
    return int(value) if isinstance(value, float) and value.is_integer() else value


def isolate_parameter(case: Any) -> None:
    """The coverage phase sends all optional parameters, which conflict and hide the tested one."""
    tested = case.meta.phase.data.parameter
    for parameters, values in (
        (case.operation.query, case.query),
        (case.operation.headers, case.headers),
    ):
        for parameter in parameters:
            is_declared = parameter.name != "Authorization"
            if is_declared and not parameter.is_required and parameter.name != tested:
                values.pop(parameter.name, None)


@schemathesis.hook
def before_call(_context: Any, case: Any, _options: dict[str, Any]) -> None:
    if case.meta and case.meta.phase.name == "coverage":
        isolate_parameter(case)
    if case.meta and case.meta.generation.mode.is_positive and isinstance(case.body, dict):
        case.body = without_fractions(case.body)

    operation, path = operation_id(case), case.path_parameters
    if operation in MEMBER_CHANGES and is_running_node(path.get("id")):
        path["id"] = 9
    if operation in USER_CHANGES and path.get("name") == "root":
        path["name"] = "not-root"
    if operation == "callEtcd" and path.get("key"):
        path["key"] = f"unknown{path['key']}"
    if operation == "setQuota" and "prefix" in case.query:
        case.query["prefix"] = "only-for-quotas/"
    if operation == "addMember" and isinstance(case.body, dict):
        for name in ("id", "replace"):
            if is_running_node(case.body.get(name)):
                case.body[name] = 9

    # Streams, long polls and lock waits would use up the time.
    waits = operation in STREAMS | {"addMember"} or "X-Min-Index" in case.headers
    if waits or (operation == "getKey" and "after" in case.query):
        case.query.setdefault("timeout_ms", WAIT_MS)
        shorten(case.query, "timeout_ms", most=60_000)
    if operation in ("acquireLock", "campaign"):
        shorten(case.body, "wait")


@schemathesis.hook
def filter_failure(_context: Any, failure: Any, case: Any, response: Any) -> bool:
    kind = type(failure).__name__
    if kind == "RejectedPositiveData" and response.status_code == 400:
        message = response.json()["error"]["message"]
        # A header's pattern cannot limit a number to 64 bits.
        if header := re.match("If-Lock|If-Match", message):
            return not re.search("[0-9]{20}", case.headers.get(header[0], ""))
        return not any(re.search(pattern, message) for pattern in SEMANTIC_ERRORS)
    return True
