"""The only accepted differences. Each names its row in docs/reference/ETCD-API.md.

Quoin's documented behaviour is still checked. A request that Quoin rejects by design is not sent
to etcd, because the stores would diverge.
"""

import itertools
from collections.abc import Iterator

from json_gateway import Message, contains, key_of

BRANCHES = ("success", "failure")
SORT_FIELDS = {
    "VERSION": "version",
    "CREATE": "create_revision",
    "MOD": "mod_revision",
    "VALUE": "value",
}
# Go's sort.Sort is stable only up to this length.
STABLE_SORT_LENGTH = 12


def documented_response(path: str, request: Message, quoin: Message) -> str | None:
    """The row that prescribes this response of Quoin, if any."""
    if path == "kv/put" and len(key_of(request)) > 4096 and quoin.get("code") == 3:
        return "key size"
    if "duplicate key" in str(quoin.get("error")) and etcd_may_miss_duplicate(request):
        return "transaction that writes a key twice"
    return None


def request_for_etcd(path: str, request: Message) -> Message:
    """Row "range with a negative `revision` in a transaction": it reads the latest revision."""

    def explicit(query: Message) -> Message:
        """Row "`limit` with a `sort_target` but no `sort_order`": it sorts first."""
        if query.get("sort_target") in SORT_FIELDS and query.get("sort_order", "NONE") == "NONE":
            return query | {"sort_order": "ASCEND"}
        return query

    def rewrite(operation: Message) -> Message:
        if "request_range" in operation:
            operation = {"request_range": explicit(operation["request_range"])}
        if "request_txn" in operation:
            return {"request_txn": request_for_etcd(path, operation["request_txn"])}
        if operation.get("request_range", {}).get("revision", 0) < 0:
            return {"request_range": operation["request_range"] | {"revision": 0}}
        return operation

    if path == "kv/range":
        return explicit(request)
    if path != "kv/txn":
        return request
    return request | {b: [rewrite(op) for op in request[b]] for b in BRANCHES if b in request}


def expected_response(path: str, request: Message, etcd: Message) -> Message:
    """Row "minimum lease TTL": 1 s, where etcd's is 2 s."""
    if path == "lease/grant" and request["TTL"] < 2 and etcd.get("TTL") == "2":
        return etcd | {"TTL": "1"}
    return etcd


def reports_another_error(request: Message, etcd: Message, quoin: Message) -> bool:
    """Row "a request with several errors": etcd checks leases before keys and revisions."""
    if "lease not found" not in str(etcd.get("error")):
        return False
    error = str(quoin.get("error"))
    if "key not found" in error:
        return "ignore_value" in str(request) or "ignore_lease" in str(request)
    return "required revision" in error and "'revision'" in str(request)


def without_tie_order(request: Message, response: Message) -> list[Message]:
    """Row "ties in a sorted range": etcd's order is arbitrary, and so is what a limit keeps."""
    kvs: list[Message] = response["kvs"]
    field = SORT_FIELDS.get(request.get("sort_target", "KEY"))
    if field is None or int(response.get("count", 0)) <= STABLE_SORT_LENGTH:
        return kvs
    ties = [sorted(tie, key=key_of) for _, tie in itertools.groupby(kvs, lambda kv: kv.get(field))]
    if response.get("more"):
        ties[-1] = [{field: kv.get(field)} for kv in ties[-1]]
    return [kv for tie in ties for kv in tie]


def leaves(operation: Message, kind: str) -> Iterator[Message]:
    if kind in operation:
        yield operation[kind]
    for branch in BRANCHES:
        for nested in operation.get("request_txn", {}).get(branch, []):
            yield from leaves(nested, kind)


def etcd_may_miss_duplicate(transaction: Message) -> bool:
    """Whether a put overlaps an open-ended delete, or a delete in a later nested transaction."""
    for branch in BRANCHES:
        operations = transaction.get(branch, [])
        if any(etcd_may_miss_duplicate(op.get("request_txn", {})) for op in operations):
            return True
        for (i, first), (j, second) in itertools.permutations(enumerate(operations), 2):
            nested = i < j and "request_txn" in first and "request_txn" in second
            for put, delete in itertools.product(
                leaves(first, "request_put"), leaves(second, "request_delete_range")
            ):
                open_ended = key_of(delete, "range_end") == b"\0"
                if (nested or open_ended) and contains(delete, key_of(put)):
                    return True
    return False
