"""Uses every dashboard action by keyboard, as root and as a restricted user, and kills nodes."""

import argparse
import shutil
import time
from base64 import b64decode
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from dashboard_cluster import HOST, NODES, Cluster, create_network, start_backend
from dashboard_visitor import Visitor, require

_WIDTHS = (390, 1440)
_FAILOVER_SECONDS = 1
_VIP = "http://127.0.0.100:7379/"
_WEB, _DATABASE, _BALANCER = "192.0.2.50", "192.0.2.51", "192.0.2.52"
# Three configured backends, and two that register themselves.
_BACKEND_PORTS = range(8081, 8086)
_PASSWORD = "ann's pässword"
# Like the IDs that etcd clients choose, this exceeds the precision of a JavaScript number.
_LARGE_LEASE = 2**62 + 1
_LEADER = "#summary [data-key=leader] dd"
_HEALTHY = "#banner[data-level=good]"


def entry(path: str) -> str:
    return f'#tree [data-key="{path}"] > button'


def row(table: str, key: object) -> str:
    return f'#{table} [data-key="{key}"]'


def backend(port: int) -> str:
    return row("balancers", f"{HOST}:{port}")


def log_out_and_in(visitor: Visitor, cluster: Cluster) -> None:
    visitor.see("#user", "root")
    visitor.use("#log-out")
    visitor.see("#login", "You have logged out")
    visitor.miss("#content")
    visitor.submit_login("root", "wrong")
    visitor.see("#login-error", "password")
    visitor.inspect("login")
    visitor.submit_login("root", cluster.root_password)
    visitor.see("#user", "root")


def show_node_details(visitor: Visitor, cluster: Cluster) -> None:
    for node in cluster.request("v1/cluster")["nodes"]:
        visitor.see(row("nodes", node["id"]), node["host"])
        visitor.see(row("nodes", node["id"]), node["version"])
    visitor.see_match('#nodes [data-name="Uptime"]', r"\d+ (s|min)")
    visitor.see_match('#nodes [data-name="Certificate"]', r"\d+ d left")
    visitor.see_match(row("summary", "backup"), r"\d+ (s|min) ago")


def show_graphs(visitor: Visitor, cluster: Cluster) -> None:
    visitor.see(row("request-chart", "writes"), "0")
    end = time.monotonic() + 3
    while time.monotonic() < end:
        cluster.put("load", "x")
        cluster.request("v1/kv/load")
    visitor.see_match(row("commit-chart", "revisions"), "[1-9]")
    visitor.see_match(row("request-chart", "writes"), "[1-9]")
    visitor.see_match(row("latency-chart", "writeLatency"), r"\d m?s")


def browse_keys(visitor: Visitor, cluster: Cluster) -> None:
    jobs = [{"put": {"key": f"jobs/{n:02}", "value": "due"}} for n in range(30)]
    cluster.post("v1/txn", success=jobs)
    cluster.put("long" * 60, "<b>wide</b>" * 100)
    cluster.put("%FF/Z%C3%BCrich", "in a folder that is not UTF-8")
    visitor.view("keys")
    visitor.use(entry("\xff/"))
    visitor.see("#tree", "Zürich")
    visitor.see("#tree", "<b>wide</b>")
    visitor.use(entry("jobs/"))
    visitor.use("#tree .more")
    visitor.focus(entry("jobs/29"))
    cluster.put("jobs/0", "sorts first")
    visitor.see("#changes", "sorts first")
    visitor.see("#tree", "sorts first")
    require(visitor.is_focused(entry("jobs/29")), "a write takes the focus away")
    visitor.use(entry("jobs/"))
    visitor.miss(entry("jobs/29"))
    visitor.inspect("keys")
    visitor.view("overview")
    visitor.press("/")
    require(visitor.is_focused("#prefix"), "the slash does not focus the search")
    visitor.fill("#prefix", "jobs/1")
    visitor.see("#found", "10 keys")
    visitor.press("Escape")


def edit_key(visitor: Visitor, cluster: Cluster) -> None:
    first, second = (f"host: db\nport: {port}\npool: 8" for port in (5432, 6432))
    visitor.use("#new-key")
    visitor.fill("#edit-key", "config")
    visitor.fill("#edit-value", first)
    visitor.confirm("#save")
    visitor.use(entry("config"))
    cluster.post("v3/lease/grant", ID=str(_LARGE_LEASE), TTL="600")
    cluster.put(f"config?lease={_LARGE_LEASE}", second)
    visitor.use("#save")
    visitor.see("#edit-error", "modified after you opened it")
    visitor.confirm("#close")
    visitor.see(entry("config"), "6432")
    visitor.use(entry("config"))
    visitor.use("#history summary")
    visitor.see("#versions del", "- port: 5432")
    visitor.see("#versions ins", "+ port: 6432")
    visitor.act("Restore revision")
    visitor.inspect("history")
    visitor.confirm("#save")
    saved = cluster.request("v1/kv/config")
    require((saved["value"], saved["lease"]) == (first, _LARGE_LEASE), f"it saved {saved}")
    visitor.see(entry("config"), "5432")
    visitor.use(entry("config"))
    visitor.use("#delete")
    visitor.confirm()
    visitor.miss(entry("config"))


def show_history(visitor: Visitor, cluster: Cluster) -> None:
    key, link = "audit/a b%", "#keys/audit/a%20b%25"
    path = "audit/a%20b%25"
    cluster.put(path, "first life")
    cluster.request(f"v1/kv/{path}", method="DELETE")
    for number in range(25):
        cluster.put(path, f"value {number}")
    cluster.put("audit/brief?ttl=1s", "soon gone")
    visitor.follow(link)
    visitor.reload()
    visitor.see("#edit-note", "Version 25")
    sent = len(visitor.requests)
    visitor.use("#history summary")
    visitor.see("#versions", "by root")
    visitor.see("#versions ins", "+ value 5")
    reads = [url for url in visitor.requests[sent:] if "audit/" in url or "moment" in url]
    require(len(reads) == 1, f"twenty versions took these requests: {reads}")
    # The inner sizes of a browser on screens of 1366x768 and 1280x720, and the screens' own.
    for size in ((1366, 768), (1280, 720), (1366, 630), (1280, 580)):
        visitor.resize(*size)
        for name in ("#save", "#delete", "#close"):
            require(visitor.is_on_screen(name), f"{name} is off the screen at {size}")
    visitor.inspect("laptop")
    visitor.resize()
    visitor.use("#versions .more")
    visitor.see_match("#versions", r"\+ value 4[^]*Deleted[^]*first life")
    visitor.use("#delete")
    visitor.confirm()
    visitor.expect_fragment("#keys")
    visitor.fill("#prefix", "audit/")
    visitor.see("#found", "0 keys")
    visitor.use("#earlier summary")
    visitor.see_match("#earlier", r"lease expired\s+audit.brief\s+Deleted")
    visitor.inspect("prefix-history")
    visitor.use(f'#earlier [href="{link}"]')
    visitor.see("#edit-note", "does not exist")
    visitor.use("#history summary")
    visitor.act("Restore revision")
    visitor.confirm("#save")
    visitor.see(entry(key), "value 24")
    visitor.use(entry(key))
    visitor.expect_fragment(link)
    visitor.confirm("#close")
    visitor.focus("#prefix")
    visitor.press("Escape")


def protect_json(visitor: Visitor, cluster: Cluster) -> None:
    def require_value(expected: str) -> None:
        value = cluster.request("v1/kv/document")["value"]
        require(value == expected, f"the value is {value!r} instead of {expected!r}")

    cluster.put("document", '{"pool": 8}')
    visitor.use(entry("document"))
    visitor.fill("#edit-value", '{"pool": 9,}')
    visitor.use("#save")
    visitor.see("#dialog", "Save invalid JSON?")
    visitor.inspect("invalid-json")
    visitor.use("#dismiss")
    require_value('{"pool": 8}')
    visitor.use("#save")
    visitor.confirm()
    require_value('{"pool": 9,}')
    # A value that is already invalid needs no confirmation.
    visitor.see(entry("document"), "9,")
    visitor.use(entry("document"))
    visitor.fill("#edit-value", "plain")
    visitor.confirm("#save")
    require_value("plain")


def keep_unedited_bytes(visitor: Visitor, cluster: Cluster) -> None:
    def require_saved(key: str, expected: str) -> None:
        visitor.confirm("#save")
        saved = cluster.request(f"v1/kv/{key}")
        value = saved["value"] if "value" in saved else b64decode(saved["value_b64"]).decode()
        require(value == expected, f"{key}: saved {value!r} instead of {expected!r}")

    # Each value, and what a typed line break becomes in it.
    values = {
        "crlf": ("a=1\r\nb=2\r\n", "\r\n"),
        "cr": ("a=1\rb=2\r", "\n"),
        "mixed": ("\na\r\nb\nc\r\r\nd\r", "\n"),
        "invisible": ("\ufeff e\u0301\u00a0\u2028\u0085\x00\x1b\t\u240d \n\n", "\n"),
    }
    for key, (value, line_break) in values.items():
        cluster.put(key, value)
        visitor.use(entry(key))
        visitor.append("#edit-value", "x\ny")
        require_saved(key, f"{value}x{line_break}y")
        cluster.put(key, "replaced")
        visitor.see(entry(key), "replaced")
        visitor.use(entry(key))
        visitor.use("#history summary")
        visitor.act("Restore revision")
        require_saved(key, f"{value}x{line_break}y")
        cluster.request(f"v1/kv/{key}", method="DELETE")
        visitor.miss(entry(key))
    cluster.put("ambiguous", "\r\u240d")
    visitor.use(entry("ambiguous"))
    visitor.see("#editor", "cannot be edited here")
    visitor.miss("#save")
    visitor.confirm("#close")


def revoke_lease_and_session(visitor: Visitor, cluster: Cluster) -> None:
    held = cluster.post("v1/locks/report", ttl="10m", value="host-1")
    cluster.put(f"report/{_LARGE_LEASE:x}?lease={_LARGE_LEASE}", "host-2")
    cluster.post("v1/websessions", user="ann")
    visitor.view("coordination")
    visitor.see("#locks", "Waiter 1host-2")
    visitor.see("#leases", f"lease {_LARGE_LEASE}")
    visitor.see("#sessions", "ann")
    visitor.inspect("coordination")
    visitor.use(f"{row('leases', held['lease'])} button")
    visitor.confirm()
    visitor.see("#locks", "Holderhost-2")
    visitor.fill("#lock-name", "another")
    visitor.see("#locks", "0 locks")
    visitor.act("Delete session")
    visitor.confirm()
    visitor.see("#sessions", "0 sessions")


def show_usage(visitor: Visitor, cluster: Cluster) -> None:
    cluster.put("metered/a/1", "value")
    cluster.request("v1/quotas?prefix=metered/&keys=5", method="PUT")
    visitor.view("usage")
    visitor.see_match("#usage-prefixes", r"metered\/\s*1 key")
    visitor.see("#usage-quotas", "1 key of 5")
    visitor.see("#usage-clients", "user root")
    visitor.inspect("usage")
    visitor.fill("#usage-prefix", "metered/")
    visitor.see_match("#usage-prefixes", r"metered\/a\/\s*1 key")


def manage_access(visitor: Visitor, _: Cluster) -> None:
    """Leaves the user ann, who can write shop/ and read motd."""
    visitor.view("access")
    for role in ("shop", "temporary"):
        visitor.use("#add-role")
        visitor.fill("#dialog [name=name]", role)
        visitor.confirm()
    for keys, select in (("jobs/", ""), ("motd", "kind"), ("shop/", "access")):
        visitor.act("Permit keys to shop")
        visitor.fill("[name=keys]", keys)
        if select:
            visitor.use(f"[name={select}]", "ArrowDown")
        visitor.confirm()
    visitor.see(row("roles", "shop"), "prefix jobs/")
    visitor.act("Revoke permission from shop")
    visitor.confirm()
    visitor.see_match(row("roles", "shop"), r"^shop\s+readkey motd\s+readwriteprefix shop")
    for name in ("ann", "bob"):
        visitor.use("#add-user")
        visitor.fill("#dialog [name=name]", name)
        visitor.confirm()
        visitor.act(f"Grant role to {name}")
        visitor.confirm()
        visitor.see(row("users", name), "shop")
    visitor.act("Set password of ann")
    visitor.fill("#dialog [name=password]", _PASSWORD)
    visitor.fill("[name=repeated]", "mistyped")
    visitor.use("#confirm")
    visitor.see("#dialog-error", "do not match")
    visitor.fill("[name=repeated]", _PASSWORD)
    visitor.confirm()
    visitor.inspect("access")
    visitor.act("Revoke role from bob")
    visitor.confirm()
    visitor.see(row("users", "bob"), "no roles")
    for kind, name in (("user", "bob"), ("role", "temporary")):
        visitor.act(f"Delete {kind} {name}")
        visitor.confirm()
        visitor.miss(row(f"{kind}s", name))


def serve_addresses(visitor: Visitor, cluster: Cluster) -> None:
    visitor.view("overview")
    cluster.post("v1/addresses", address=_WEB, name="web", nodes=[1, 2])
    visitor.see(row("addresses", _WEB), "Healthy")
    visitor.see(_HEALTHY, "service address is up")
    holder = cluster.request("v1/addresses")["addresses"][0]["holder"]
    visitor.act(f"Move {_WEB}")
    visitor.inspect("move")
    visitor.confirm()
    visitor.see("#events", f"web ({_WEB}) moved from node {holder} to node {3 - holder}")
    # Nothing listens on this port.
    check = "tcp://127.0.0.1:5432"
    for policy, problem in (("spread", "down on its holder"), ("follow", "has no holder")):
        cluster.post("v1/addresses", address=_DATABASE, name="db", check=check, policy=policy)
        visitor.see("#banner[data-level=bad]", problem)
    visitor.inspect("service-down")
    cluster.request(f"v1/addresses/{_DATABASE}", method="DELETE")
    visitor.see(_HEALTHY, "Healthy")


def define_balancer(cluster: Cluster, *backends: str) -> None:
    cluster.post(
        "v1/addresses",
        address=_BALANCER,
        name="shop",
        port=80,
        backends=backends,
        backend_prefix="backends/",
    )


def show_failed_backends(visitor: Visitor, cluster: Cluster) -> None:
    # Nothing listens on these ports.
    dead = [f"{HOST}:{port}" for port in range(9001, 9006)]
    define_balancer(cluster, *dead)
    visitor.see("#banner[data-level=bad]", "is down on its holder")
    visitor.see(backend(9005), "Down")
    define_balancer(cluster, f"{HOST}:8081", "198.51.100.1:80", *dead)
    visitor.see("#banner[data-level=warn]", "has 6 of 7 backends down")
    visitor.see(backend(9005), "Down")
    define_balancer(cluster, f"{HOST}:8081", "198.51.100.1:80", *dead, f"{HOST}:8082")
    visitor.see("#banner[data-level=warn]", "has 6 of 8 backends down")
    visitor.see(backend(8081), "Active")
    visitor.see(row("balancers", "198.51.100.1:80"), "outside addresses.networks")
    visitor.see(backend(9003), "Down")
    visitor.see(backend(9004), "Down")
    visitor.inspect("backends-down")


def balance_connections(visitor: Visitor, cluster: Cluster) -> None:
    """Leaves a balancer with a draining backend of each source."""
    define_balancer(cluster, f"{HOST}:8081", f"{HOST}:8082", f"{HOST}:8083=2")
    registrations = (f"{HOST}:8084=3", f"{HOST}:8085=0", "malformed", f"{HOST}:8081")
    for name, value in enumerate(registrations):
        cluster.put(f"backends/{name}", value)
    visitor.see("#balancers", "4 of 5 backends active")
    visitor.see_match(backend(8083), r"Active\s+runs on a balancer host\D+2\s+configured\s+0\s")
    visitor.see("#balancers", "backends/2 is malformed")
    visitor.see_match(backend(8084), r"Active\s+runs on a balancer host\D+3\s+registered")
    visitor.see(backend(8085), "Draining")
    visitor.miss(f"{backend(8084)} button")
    for port in (8081, 8082):
        visitor.act(f"Drain backend {HOST}:{port}")
        visitor.confirm()
        visitor.see(backend(port), "Draining")
    visitor.act(f"Set weight of {HOST}:8081")
    visitor.fill("[name=weight]", "4")
    visitor.inspect("weight")
    visitor.confirm()
    visitor.see_match(backend(8081), r"Active\s+runs on a balancer host\D+4")
    saved = cluster.request("v1/addresses")["addresses"][-1]["definition"]
    expected = [f"{HOST}:8081=4", f"{HOST}:8082=0", f"{HOST}:8083=2"]
    require((saved["backends"], saved["backend_prefix"]) == (expected, "backends/"), f"{saved}")
    require(saved["drained"] == [f"{HOST}:8082=1"], f"{saved}")
    visitor.see(_HEALTHY, "All 2 service addresses are up")


def drain_and_transfer(visitor: Visitor, cluster: Cluster) -> None:
    leader = cluster.leader_node().number
    visitor.act(f"Drain node {leader}")
    visitor.confirm()
    visitor.see_match(_LEADER, f"^node (?!{leader}$)")
    visitor.act(f"Undrain node {leader}")
    visitor.confirm()
    visitor.act(f"Make leader: node {leader}")
    visitor.confirm()
    visitor.see(_LEADER, f"node {leader}")
    visitor.see("#events", f"Node {leader} became the leader")
    visitor.see(_HEALTHY, "Healthy")
    visitor.inspect("overview")


def add_and_remove_node(visitor: Visitor, cluster: Cluster) -> None:
    disk = cluster.start_empty_node()
    visitor.use("#add-node")
    visitor.fill("[name=peer]", "no port")
    visitor.fill("[name=client]", "127.0.0.1:7384")
    visitor.fill("[name=disk]", disk)
    visitor.use("[name=learner]", " ")
    visitor.use("#confirm")
    visitor.see("#dialog-error", "host:port")
    visitor.inspect("add-node")
    visitor.fill("[name=peer]", "127.0.0.1:7394")
    visitor.confirm()
    visitor.see(row("nodes", 4), "Learner")
    visitor.act("Remove node 4")
    visitor.confirm()
    visitor.miss(row("nodes", 4))


def show_witness(visitor: Visitor, cluster: Cluster) -> None:
    disk = cluster.start_empty_node(is_witness=True)
    member = {"id": 5, "peer": "127.0.0.1:7395", "client": "127.0.0.1:7385", "disk": disk}
    cluster.post("v1/cluster/members", **member)
    visitor.see(row("nodes", 5), "Witness")
    visitor.see(_HEALTHY, "4 of 4 voters")
    visitor.miss('[aria-label="Make leader: node 5"], [aria-label="Drain node 5"]')
    visitor.inspect("witness")
    cluster.post("v1/addresses", address=_WEB, name="web")
    visitor.act(f"Move {_WEB}")
    visitor.see_match("#dialog select", r"^(?![^]*node 5)node")
    visitor.confirm("#dismiss")
    cluster.kill(5)
    visitor.see_match(row("nodes", 5), r"Unreachable\s*Witness")
    visitor.act("Remove node 5")
    visitor.confirm()
    visitor.miss(row("nodes", 5))


def work_as_restricted_user(visitor: Visitor, cluster: Cluster) -> None:
    cluster.put("motd", "hello")
    cluster.post("v1/locks/shop%2Fimport", ttl="10m", value="host-3")
    visitor.use("#log-out")
    visitor.submit_login("ann", _PASSWORD)
    visitor.see("#user", "ann")
    visitor.see("#addresses", _WEB)
    visitor.see(backend(8081), "Active")
    visitor.see("#balancers", "permission")
    visitor.miss(backend(8085))
    visitor.see_match(row("request-chart", "writes"), r"\d")
    visitor.miss("main button")
    visitor.inspect("restricted-overview")
    visitor.view("access")
    visitor.see("#roles", "prefix shop/")
    visitor.miss(f"main button, {row('users', 'root')}")
    visitor.view("coordination")
    visitor.fill("#lock-name", "shop/import")
    visitor.see("#locks", "host-3")
    visitor.see("#sessions", "cannot read websessions/")
    visitor.fill("#session-prefix", "shop/")
    visitor.see("#sessions", "0 sessions")
    visitor.miss("main button, #leases")
    visitor.view("keys")
    visitor.see("#found", "2 keys")
    visitor.use(entry("motd"))
    visitor.see("#edit-note", "read-only")
    visitor.miss("#save, #delete")
    visitor.confirm("#close")
    visitor.use("#new-key")
    visitor.fill("#edit-key", "shop/cart")
    visitor.fill("#edit-value", "3 apples")
    visitor.confirm("#save")
    visitor.see("#changes", "3 apples")
    visitor.use(entry("shop/"))
    visitor.see("#tree", "3 apples")
    visitor.use("#earlier summary")
    visitor.see_match("#earlier", r"by ann\s+shop.cart[^]*by root\s+motd")
    visitor.miss('#earlier a:not([href^="#keys/shop/"], [href="#keys/motd"])')
    visitor.miss(f"{entry('jobs/')}, {entry('document')}")
    visitor.inspect("restricted-keys")
    visitor.follow("#keys/document")
    visitor.see("#link-error", "your roles cannot read it")
    visitor.use(entry("shop/cart"))
    visitor.use("#delete")
    visitor.confirm()
    visitor.miss(entry("shop/cart"))
    require(not visitor.forbidden, f"the page sent forbidden requests: {visitor.forbidden}")
    cluster.post("v1/users/ann/revoke", role="shop")
    visitor.see("#key-scope", "cannot read any keys")
    # A denial is how the page learns of the change.
    visitor.forbidden.clear()
    visitor.miss("main button")
    visitor.use("#log-out")
    visitor.submit_login("root", cluster.root_password)
    visitor.see("#tree", "jobs/")


def lose_quorum(visitor: Visitor, cluster: Cluster) -> None:
    others = [node for node in NODES if node != cluster.node]
    version = cluster.request("v1/cluster")["nodes"][others[0] - 1]["version"]
    cluster.kill(*others)
    visitor.see("#banner[data-level=bad]", "No quorum")
    visitor.see("#stale", "last known state")
    visitor.see("#keys-error", "Stale")
    visitor.see("#tree", "jobs/")
    visitor.view("overview")
    visitor.see(row("nodes", others[0]), version)
    visitor.see(row("addresses", _WEB), "Was healthy")
    visitor.see(backend(8084), "Was active")
    visitor.miss("main button")
    visitor.inspect("no-quorum")
    visitor.reload()
    visitor.see("#banner", "No quorum")
    cluster.start_nodes(*(cluster.nodes[node - 1] for node in others))
    visitor.see(_HEALTHY, "Healthy")
    visitor.see("#add-node", "Add node")
    visitor.miss("#stale")
    cluster.kill(cluster.node)
    visitor.see("#stale a", f"node {others[0]}")
    visitor.inspect("offline")


def follow_steps(
    visitor: Visitor, cluster: Cluster, *steps: Callable[[Visitor, Cluster], None]
) -> str:
    """Runs them as root, on a follower's page."""
    leader = cluster.leader_node().number
    cluster.node = next(node for node in NODES if node != leader)
    visitor.visit(cluster.page(cluster.node), "root", cluster.root_password)
    for step in steps:
        step(visitor, cluster)
        print(f"    passed: {step.__name__.replace('_', ' ')}", flush=True)
    return cluster.page(cluster.node)


def try_membership(visitor: Visitor, cluster: Cluster) -> str:
    return follow_steps(visitor, cluster, add_and_remove_node, show_witness)


def try_secure_cluster(visitor: Visitor, cluster: Cluster) -> str:
    return follow_steps(
        visitor,
        cluster,
        log_out_and_in,
        show_node_details,
        browse_keys,
        edit_key,
        show_history,
        protect_json,
        keep_unedited_bytes,
        revoke_lease_and_session,
        show_usage,
        manage_access,
        serve_addresses,
        show_failed_backends,
        balance_connections,
        show_graphs,
        drain_and_transfer,
        work_as_restricted_user,
        lose_quorum,
    )


def try_failover(visitor: Visitor, cluster: Cluster) -> str:
    """The page is open on the virtual IP, so it loses its connections with the leader."""
    visitor.visit(_VIP)
    visitor.miss("#log-out")
    drain_and_transfer(visitor, cluster)
    leader = cluster.leader_node().number
    start = time.monotonic()
    cluster.kill(leader)
    visitor.see_match(_LEADER, f"^node (?!{leader}$)")
    visitor.see(row("nodes", leader), "Unreachable")
    seconds = time.monotonic() - start
    require(seconds < _FAILOVER_SECONDS, f"the failover appeared only after {seconds:.1f} s")
    visitor.see("#banner[data-level=warn]", "cannot tolerate")
    visitor.inspect("failover")
    print(f"    passed: a failover appears after {seconds * 1000:.0f} ms", flush=True)
    return _VIP


def check_requests(visitor: Visitor, origin: str) -> None:
    host = origin.partition("//")[2]
    foreign = [url for url in visitor.requests if host not in url and not url.startswith("data:")]
    require(visitor.requests and not foreign, f"loaded from elsewhere: {foreign}")
    if origin.startswith("https:"):
        require("h2" in visitor.protocols, f"the browser used only {visitor.protocols}")
    require(not visitor.forbidden, f"the page sent forbidden requests: {visitor.forbidden}")
    require(not visitor.errors, f"the browser reported errors: {visitor.errors}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the directory of kvctl, kvnode and vipguard")
    parser.add_argument("data", type=Path, help="the cluster's directory, which is recreated")
    parser.add_argument("--chromium", metavar="PROGRAM", default="chromium")
    parser.add_argument("--pictures", metavar="DIRECTORY", type=Path)
    parser.add_argument("--width", metavar="PIXELS", type=int)
    options = parser.parse_args()
    require(shutil.which(options.chromium), f"no {options.chromium}: apt-get install chromium")
    create_network()
    for port in _BACKEND_PORTS:
        start_backend(port)
    for width in [options.width] if options.width else _WIDTHS:
        print(f"At {width} pixels:", flush=True)
        for is_secure, is_local, scenario in (
            (False, True, try_failover),
            (True, True, try_membership),
            (True, False, try_secure_cluster),
        ):
            cluster = Cluster(options.programs, options.data, is_secure, is_local)
            with ExitStack() as stack:
                stack.callback(cluster.close)
                cluster.start()
                visitor = stack.enter_context(Visitor(options.chromium, width, options.pictures))
                check_requests(visitor, scenario(visitor, cluster))


if __name__ == "__main__":
    main()
