"""Does all that the dashboard offers, by keyboard, and kills the leader while it is open."""

import argparse
import json
import os
import shutil
import signal
import subprocess
import time
import urllib.request
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from dashboard_visitor import Visitor, require

_WIDTHS = (390, 1440)
_FAILOVER_SECONDS = 1
# The page is open at the address that dies with the leader: the harder case.
_CLUSTER = "http://127.0.0.100:7379/"
_SERVICE = "192.0.2.50"
# As etcd's clients choose them: more bits than JavaScript's numbers have.
_LARGE_LEASE = 2**62 + 1


@dataclass
class Cluster:
    kvctl: str
    data: str

    def run(self, *words: str) -> None:
        command = [self.kvctl, "cluster", *words, "--data", self.data]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def ask(path: str, body: str | None = None, method: str | None = None, node: int = 1) -> Any:
    data = None if body is None else body.encode()
    request = urllib.request.Request(f"http://127.0.0.1:{7380 + node}/{path}", data, method=method)
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(request, timeout=30) as answer:
        return json.load(answer)


def post(path: str, **document: object) -> Any:
    return ask(path, json.dumps(document))


def put(key: str, value: str) -> None:
    ask(f"v1/kv/{key}", value, "PUT")


def entry(path: str) -> str:
    return f'#list [data-key="{path}"] > button'


def browse_keys(visitor: Visitor) -> None:
    post("v1/txn", success=[{"put": {"key": f"jobs/{n:02}", "value": "due"}} for n in range(30)])
    put("long" * 60, "<b>wide</b>" * 100)
    put("%FF/Z%C3%BCrich", "in a folder that is no text")
    visitor.use(entry("\xff/"))
    visitor.see("#list", "Zürich")
    visitor.see("#list", "<b>wide</b>")
    visitor.use(entry("jobs/"))
    visitor.use("#list .more")
    visitor.reach(entry("jobs/29"))
    put("jobs/0", "comes before")
    visitor.see("#changes", "comes before")
    visitor.see("#list", "comes before")
    require(visitor.is_at(entry("jobs/29")), "a change of the keys takes the focus away")
    visitor.use(entry("jobs/"))
    visitor.miss(entry("jobs/29"))
    visitor.look("tree")
    visitor.press("/")
    require(visitor.is_at("#prefix"), "the slash does not lead to the search")
    visitor.fill("#prefix", "jobs/1")
    visitor.see("#found", "10 keys")
    visitor.press("Escape")


def edit_key(visitor: Visitor) -> None:
    first, second = (f"host: db\nport: {port}\npool: 8" for port in (5432, 6432))
    visitor.use("#new-key")
    visitor.fill("#edit-key", "config")
    visitor.fill("#edit-value", first)
    visitor.agree("#save")
    visitor.use(entry("config"))
    post("v3/lease/grant", ID=str(_LARGE_LEASE), TTL="600")
    put(f"config?lease={_LARGE_LEASE}", second)
    visitor.use("#save")
    visitor.see("#edit-error", "Somebody changed")
    visitor.agree("#cancel")
    visitor.see(entry("config"), "6432")
    visitor.use(entry("config"))
    visitor.use("#past summary")
    visitor.see("#versions del", "- port: 5432")
    visitor.see("#versions ins", "+ port: 6432")
    visitor.act("Use revision")
    visitor.look("history")
    visitor.agree("#save")
    saved = ask("v1/kv/config")
    require((saved["value"], saved["lease"]) == (first, _LARGE_LEASE), f"it saved {saved}")
    visitor.see(entry("config"), "5432")
    visitor.use(entry("config"))
    visitor.use("#delete")
    visitor.agree()
    visitor.miss(entry("config"))


def move_address(visitor: Visitor) -> None:
    """No node of a local cluster may hold one, so the move remains a wish."""
    post("v1/addresses", address=_SERVICE, name="web")
    visitor.act(f"Move {_SERVICE}")
    visitor.use("#question select", "ArrowDown")
    visitor.look("move")
    visitor.agree()
    visitor.see("#addresses", "nobody, moving")


def end_lease_and_session(visitor: Visitor) -> None:
    held = post("v1/locks/report", ttl="10m", value="host-1")
    put(f"report/{_LARGE_LEASE:x}?lease={_LARGE_LEASE}", "host-2")
    post("v1/websessions", user="ann")
    for fold in ("locks", "leases", "sessions"):
        visitor.use(f"#{fold} summary")
    visitor.see("#locks", "waits (1): host-2")
    visitor.see("#leases", f"lease {_LARGE_LEASE}")
    visitor.see("#sessions", "ann")
    visitor.look("page")
    visitor.use(f'#leases [data-key="{held["lease"]}"] button')
    visitor.agree()
    visitor.see("#locks", "holds: host-2")
    visitor.fill("#lock-name", "another")
    visitor.see("#locks", "No locks")
    visitor.act("End session")
    visitor.agree()
    visitor.see("#sessions", "No sessions")


def drain_and_lead(visitor: Visitor) -> None:
    leader = ask("v1/cluster")["leader"]
    visitor.act(f"Drain node {leader}")
    visitor.agree()
    visitor.await_leader(beside=leader)
    visitor.act(f"Undrain node {leader}")
    visitor.agree()
    visitor.act(f"Make leader: node {leader}")
    visitor.see("#leader", f"node {leader}")


def add_and_remove(visitor: Visitor, cluster: Cluster) -> None:
    cluster.run("up", "--node", "4", "--empty")
    visitor.use("#add-node")
    visitor.fill("[name=peer]", "no port")
    visitor.fill("[name=client]", "127.0.0.1:7384")
    visitor.fill("[name=disk]", ask("v1/status", node=4)["disk"])
    visitor.use("[name=learner]", " ")
    visitor.use("#yes")
    visitor.see("#question-error", "peer must be host:port")
    visitor.look("add")
    visitor.fill("[name=peer]", "127.0.0.1:7394")
    visitor.agree()
    visitor.see('#nodes [data-key="4"]', "learner")
    visitor.act("Remove node 4")
    visitor.agree()
    visitor.miss('#nodes [data-key="4"]')


def fail_over(visitor: Visitor) -> None:
    status = ask("v1/cluster")
    leader = next(node for node in status["nodes"] if node["id"] == status["leader"])
    visitor.see("#leader", f"node {leader['id']}")
    start = time.monotonic()
    os.kill(leader["pid"], signal.SIGKILL)
    visitor.await_leader(beside=leader["id"])
    visitor.see(f'#nodes [data-key="{leader["id"]}"]', "does not answer")
    seconds = time.monotonic() - start
    print(f"    the dead leader and the next one show after {seconds * 1000:.0f} ms")
    require(seconds < _FAILOVER_SECONDS, "the failover shows too late")
    visitor.look("failover")


def try_everything(visitor: Visitor, cluster: Cluster) -> None:
    visitor.visit(_CLUSTER)
    browse_keys(visitor)
    edit_key(visitor)
    move_address(visitor)
    end_lease_and_session(visitor)
    drain_and_lead(visitor)
    add_and_remove(visitor, cluster)
    print("    every action works by keyboard")
    fail_over(visitor)
    print("    nothing scrolls sideways")
    foreign = [url for url in visitor.requests if not url.startswith((_CLUSTER, "data:"))]
    require(visitor.requests and not foreign, f"loaded from elsewhere: {foreign}")
    require(not visitor.faults, f"the browser complains: {visitor.faults}")
    print(f"    all {len(visitor.requests)} requests went to the cluster")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kvctl")
    parser.add_argument("data", help="the directory of the cluster, which is created anew")
    parser.add_argument("--chromium", metavar="PROGRAM", default="chromium")
    parser.add_argument("--pictures", metavar="DIRECTORY", type=Path)
    options = parser.parse_args()
    require(shutil.which(options.chromium), f"no {options.chromium}: apt-get install chromium")
    cluster = Cluster(options.kvctl, options.data)
    for width in _WIDTHS:
        print(f"At {width} pixels:")
        cluster.run("up", "--fresh", "--detach")
        try:
            with Visitor(options.chromium, width, options.pictures) as visitor:
                try_everything(visitor, cluster)
        finally:
            cluster.run("down")


if __name__ == "__main__":
    main()
