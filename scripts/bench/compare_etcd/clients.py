"""wrk, which makes the load for HTTP/1.1 with JSON."""

import json
import os
import pathlib
import re
import subprocess

from accounts import USER

_LUA = pathlib.Path(__file__).with_name("requests.lua")
# The connections of a load stay open: a node that stalls for longer than this has failed.
_TIMEOUT = "10s"


class LoadFailed(RuntimeError):
    """The load did not run as it should have; its figures mean nothing."""


def wrk(cluster, operation, connections, seconds, keys, may_break=False, address=None):
    """Runs wrk against the leader. Rates in requests a second, latencies in milliseconds.
    A refused or broken request ends the run, or is counted where it may happen."""
    headers = ["-H", f"Authorization: {cluster.authorization(USER)}"] if cluster.tokens else []
    # Requests would otherwise queue behind the other connections' handshakes.
    hold = 1 if cluster.tls and connections > 1 else 0
    command = [
        "wrk", "-t1", f"-c{connections}", f"-d{seconds + hold}s", "--timeout", _TIMEOUT,
        "-s", str(_LUA), *headers, cluster.url(*(address or cluster.serving_address())), "--",
        cluster.name, operation, str(keys), str(hold),
    ]  # fmt: skip
    run = subprocess.run(
        command, check=False, capture_output=True, text=True, timeout=seconds + 60,
        # OpenSSL's own default is X25519, as in Go. A system may be set to a slower key exchange.
        env=os.environ | {"OPENSSL_CONF": os.devnull},
    )  # fmt: skip
    found = re.search(r"^RESULT (.*)$", run.stdout, re.MULTILINE)
    if run.returncode or not found:
        raise LoadFailed(f"wrk: {run.stdout}{run.stderr}")
    figures = json.loads(found[1])
    spoilt = (figures["refused"] or figures["broken"]) and not may_break
    if spoilt or not figures["requests"]:
        raise LoadFailed(f"{cluster.name}, {operation} by {connections}: {figures}")
    result = {"rate": figures["requests"] / (figures["seconds"] - hold)}
    if may_break:
        result |= {"refused": figures["refused"], "broken": figures["broken"]}
    for name in ("p50", "p90", "p99", "p999", "max"):
        result[name] = figures[name] / 1000
    result["prepared"] = figures["prepared"]
    result["requests"] = figures["requests"]
    result["bytes_each"] = figures["bytes"] / figures["requests"]
    return result
