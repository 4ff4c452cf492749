"""Removes from responses what etcd itself does not determine, and locates differences."""

import itertools
import json
from typing import Any

from json_gateway import Message
from known_differences import without_tie_order

IDENTITY = ("cluster_id", "member_id", "raft_term", "leader_id")


def normalize(path: str, request: Message, response: Message) -> Message:
    result = dict(response)
    if "header" in result:
        result["header"] = {k: v for k, v in result["header"].items() if k not in IDENTITY}
    if "result" in result:
        result["result"] = normalize(path, request, result["result"])
    if path == "kv/range" and "kvs" in result:
        result["kvs"] = without_tie_order(request, result)
    elif path == "kv/txn" and "responses" in result:
        operations = request.get("success" if result.get("succeeded") else "failure", [])
        result["responses"] = [
            normalize_operation(operation or {}, nested or {})
            for operation, nested in itertools.zip_longest(operations, result["responses"])
        ]
    elif path == "lease/timetolive" and "keys" in result:
        # etcd iterates over a Go map.
        result["keys"] = sorted(result["keys"])
    elif path == "maintenance/hashkv":
        # A hash is comparable only within a cluster; etcd 3.5 has no hash_revision.
        result.pop("hash", None)
        result.pop("hash_revision", None)
    return result


def normalize_operation(operation: Message, response: Message) -> Message:
    result = {}
    for field, body in response.items():
        kind = field.removeprefix("response_")
        result[field] = normalize(f"kv/{kind}", operation.get(f"request_{kind}", {}), body)
    return result


def first_difference(etcd: Any, quoin: Any) -> tuple[list[str | int], Any, Any]:
    """The path to the first unequal part of two unequal values, and that part of each."""
    parts: list[tuple[str | int, Any, Any]] = []
    if isinstance(etcd, dict) and isinstance(quoin, dict):
        names = sorted(etcd.keys() | quoin.keys(), key=lambda name: (name != "error", name))
        parts = [(name, etcd.get(name), quoin.get(name)) for name in names]
    elif isinstance(etcd, list) and isinstance(quoin, list):
        parts = [(i, a, b) for i, (a, b) in enumerate(itertools.zip_longest(etcd, quoin))]
    for name, a, b in parts:
        if a != b:
            path, left, right = first_difference(a, b)
            return [name, *path], left, right
    return [], etcd, quoin


def kind_of(path: str, etcd: Message, quoin: Message) -> str:
    """A label that differences with one cause are likely to share."""
    if "error" in etcd or "error" in quoin:
        return f"{path}: etcd: {etcd.get('error', 'OK')}; Quoin: {quoin.get('error', 'OK')}"

    def unordered(response: Message) -> list[str]:
        return sorted(json.dumps(event, sort_keys=True) for event in response.get("events", []))

    if unordered(etcd) == unordered(quoin) and etcd.get("events") != quoin.get("events"):
        return f"{path}: order of events"
    names = [name for name in first_difference(etcd, quoin)[0] if isinstance(name, str)]
    fields = ".".join(name for name in names if name not in ("responses", "response_txn"))
    return f"{path}: {fields}"


def abbreviate(value: Any) -> str:
    def shorten(part: Any) -> Any:
        if isinstance(part, dict):
            return {name: shorten(item) for name, item in sorted(part.items())}
        if isinstance(part, list):
            rest = [f"... {len(part) - 12} more"] if len(part) > 12 else []
            return [shorten(item) for item in part[:12]] + rest
        if isinstance(part, str) and len(part) > 200:
            return f"{part[:24]}... ({len(part)} characters)"
        return part

    return json.dumps(shorten(value))
