"""Each kind of cluster, set up as an operator would, and then put to the test."""

import http.client
import ssl
import subprocess
import time
from collections.abc import Callable

from host_faults import killed, sick
from lab_sockets import Line
from trial_lab import TrialLab, addresses
from trial_service import PORT, SECURE_PORT
from verdicts import require, wait

from demo_lab import inside

FIRST = addresses(1)[0]
QUICKLY = "--interval 200ms --fall 2"
# A host's hardware address ends in its number.
HOOK = """#!/bin/sh
echo "$(tail -c 2 /sys/class/net/eth0/address) $*" >>"$0.log"
"""


def kvctl(lab: TrialLab, words: str) -> None:
    """Shows a command and its answer."""
    print(f"  $ kvctl {words}")
    for line in lab.control(*words.split()).splitlines():
        print(f"    {line}")


def add(lab: TrialLab, count: int, options: str) -> list[str]:
    """Defines so many addresses."""
    for address in addresses(count):
        kvctl(lab, f"address add {address} {options}")
    return addresses(count)


def see(what: str, is_so: Callable[[], bool]) -> None:
    """Waits for it, and says it."""
    wait(what, is_so)
    print(f"  ok: {what}")


def stays(what: str, is_so: Callable[[], bool]) -> None:
    """It is so now, and for two subleases."""
    for _ in range(20):
        require(is_so(), what)
        time.sleep(0.05)
    print(f"  ok: {what}")


def serves(lab: TrialLab, host: int, when: str) -> None:
    """Observer and client find the first address on that host."""
    see(
        f"{when}: node {host} serves {FIRST}",
        lambda: lab.observer.holder(FIRST) == host and lab.server(FIRST) == host,
    )


def active_passive(lab: TrialLab) -> None:
    """One node holds the address, the other waits."""
    add(lab, 1, "--name db --nodes 1,2")
    serves(lab, 1, "at first")
    with killed(lab, 1):
        serves(lab, 2, "node 1 is killed")
    lab.settle()
    stays("node 1 is back, and nothing moves", lambda: lab.observer.holder(FIRST) == 2)
    kvctl(lab, "node drain 2")
    serves(lab, 1, "node 2 is drained")
    kvctl(lab, "node undrain 2")
    kvctl(lab, "address history db")


def active_active(lab: TrialLab) -> None:
    """Every node serves; when one goes, nobody else's connection notices."""
    watched = add(lab, 5, "--name web")
    before = lab.held(watched)
    see("each node has one", lambda: len(set(lab.holders(watched).values())) == 5)
    lines = [Line.to(address, PORT) for address in watched[1:]]
    require(all(line.ask("/") for line in lines), "clients connect")
    with killed(lab, before[FIRST]):
        after = lab.held(watched, beside=(before[FIRST],))
        serves(lab, after[FIRST], f"node {before[FIRST]} is killed")
        stays("connections to the other four live on", lambda: all(x.ask("/") for x in lines))


def pool(lab: TrialLab) -> None:
    """N+M: three addresses on five nodes, and the table knows how many may fail."""
    watched = add(lab, 3, "--name workers --policy pool")

    def says(spare: int) -> bool:
        return {line["may_fail"] for line in lab.call("/v1/addresses")["addresses"]} == {spare}

    dead: tuple[int, ...] = ()

    def lose_one(spare: int) -> int:
        holder = lab.held(watched, beside=dead)[FIRST]
        see("three nodes serve one each", lambda: len(set(map(lab.server, watched)) - {0}) == 3)
        see(f"the pool may lose {spare} more", lambda: says(spare))
        kvctl(lab, "address ls")
        print(f"  node {holder} is killed")
        lab.kill_node(holder)
        return holder

    for spare in (2, 1, 0):
        dead += (lose_one(spare),)
    wait("its address goes", lambda: not lab.observer.holder(FIRST))
    stays("0 was right: nobody takes its address", lambda: not lab.observer.holder(FIRST))
    lab.up()
    lab.settle()
    see("all are back, and the pool may lose 2 more", lambda: says(2))


def load_balancing(lab: TrialLab) -> None:
    """Addresses keep to healthy nodes, and a list of them can be watched."""
    watched = add(lab, 3, f"--name web --check http://127.0.0.1:{PORT}/health {QUICKLY}")
    holder = lab.held(watched)[FIRST]
    told = lab.folder / "endpoints"
    words = "endpoints web --watch"
    print(f"  $ kvctl {words} &")
    with told.open("w") as output:
        command = inside("cl", lab.kvctl, *words.split(), "--endpoints", "10.77.0.11:7379")
        lab.running["watch"] = subprocess.Popen(command, stdout=output)

    def lists(expected: list[str]) -> None:
        line = " ".join(expected)
        see(f"the watch says {line}", lambda: told.read_text().splitlines()[-1:] == [line])

    lists(watched)
    with sick(lab, holder):
        after = lab.held(watched, beside=(holder,))
        serves(lab, after[FIRST], f"the service of node {holder} is sick")
        require(len(set(after.values())) == 3, "the addresses are spread")
    kvctl(lab, f"address rm {FIRST}")
    lists(watched[1:])
    lab.kill("watch")


def database(lab: TrialLab) -> None:
    """The address is where /primary answers, and nowhere while there is no primary."""
    add(lab, 1, f"--name db --policy follow --check http://127.0.0.1:{PORT}/primary {QUICKLY}")
    stays("no primary, no holder", lambda: not lab.observer.holder(FIRST))
    for host in (3, 5):
        sign = lab.folder / f"primary-{host}"
        sign.touch()
        serves(lab, host, f"database {host} is promoted")
        sign.unlink()
        see("it is demoted: nobody has the address", lambda: not lab.observer.holder(FIRST))


def application(lab: TrialLab) -> None:
    """One address for the instances, which keep their sessions in Quoin."""
    add(lab, 1, f"--name shop --check tcp://127.0.0.1:{PORT} {QUICKLY}")
    holder = lab.held([FIRST])[FIRST]
    serves(lab, holder, "at first")
    see("Ann chooses tea", lambda: bool(Line.to(FIRST, PORT).ask_once("/session/ann/tea")))
    with killed(lab, holder):
        serves(lab, lab.held([FIRST], beside=(holder,))[FIRST], f"node {holder} is killed")
        see("it knows of her tea", lambda: Line.to(FIRST, PORT).ask_once("/session/ann") == "tea")


def kubernetes(lab: TrialLab) -> None:
    """A control plane's address: /livez over HTTPS, with a self-signed certificate."""
    check = f"https://127.0.0.1:{SECURE_PORT}/livez"
    add(lab, 1, f"--name control-plane --nodes 1,2,3 --check {check} {QUICKLY}")
    trust = ssl.create_default_context(cafile=lab.folder / "certificate.pem")
    trust.check_hostname = False

    def server() -> str | None:
        connection = http.client.HTTPSConnection(FIRST, SECURE_PORT, timeout=2, context=trust)
        return Line(connection).ask_once("/livez")

    lab.settle()
    see(f"node 1 answers https://{FIRST}:{SECURE_PORT}/livez", lambda: server() == "1")
    with sick(lab, 1):
        see("its /livez fails: node 2 answers", lambda: server() == "2")
        kvctl(lab, "address ls")
        with killed(lab, 2):
            see("node 2 is killed: node 3 answers", lambda: server() == "3")


def hooks(lab: TrialLab) -> None:
    """A hook runs once, on the right node; the winner's also when the loser is dead."""
    hook = lab.data / "programs" / "note"
    hook.write_text(HOOK)
    hook.chmod(0o755)
    log = hook.with_suffix(".log")
    log.write_text("")
    expected: list[str] = []

    def is_all() -> bool:
        # Each node keeps its own order; two nodes keep none between them.
        found = log.read_text().splitlines()
        return sorted(found, key=lambda run: run[0]) == sorted(expected, key=lambda run: run[0])

    def ran(*runs: tuple[int, str]) -> None:
        expected.extend(f"{host} {verb} {FIRST} mail" for host, verb in runs)
        see(", ".join(f"node {host} ran `{verb}`" for host, verb in runs), is_all)

    add(lab, 1, "--name mail --nodes 1,2 --hook note")
    ran((1, "claim"))
    kvctl(lab, f"address move {FIRST} --to 2")
    ran((1, "release"), (2, "claim"))
    kvctl(lab, "leader move")
    stays("a change of leaders runs none", is_all)
    print("  node 2 is killed")
    with killed(lab, 2):
        ran((1, "claim"))
    ran((2, "release"))
    lab.settle()
    kvctl(lab, f"address rm {FIRST}")
    ran((1, "release"))
    stays("no other hook ran", is_all)


def learner(lab: TrialLab) -> None:
    """A node without a vote holds an address."""
    kvctl(lab, "member demote 5")
    kvctl(lab, "member ls")
    add(lab, 1, "--name edge --nodes 5,4")
    serves(lab, 5, "as a learner")
    stays("it keeps it", lambda: lab.observer.holder(FIRST) == 5)
    with killed(lab, 5):
        serves(lab, 4, "the learner is killed")
    lab.settle()
    kvctl(lab, "member promote 5")


KINDS = {
    "active-passive": active_passive,
    "active-active": active_active,
    "pool": pool,
    "load-balancing": load_balancing,
    "database": database,
    "application": application,
    "kubernetes": kubernetes,
    "hooks": hooks,
    "learner": learner,
}


def run(lab: TrialLab, names: list[str]) -> None:
    """One after the other, each from an empty table."""
    lab.observer.watch(addresses(5))
    for name in names:
        print(f"{name}: {KINDS[name].__doc__}")
        KINDS[name](lab)
        for line in lab.call("/v1/addresses")["addresses"]:
            lab.control("address", "rm", line["address"])
        wait("the table is empty", lambda: not lab.call("/v1/addresses")["addresses"])
        wait("no address is left", lambda: not any(lab.holders(addresses(5)).values()))
        # The next kind has the same addresses, and a node's word on one counts for half a sublease.
        wait(
            "the last reports are out of date",
            lambda: all(node["heard_ms_ago"] > 240 for node in lab.call("/v1/addresses")["nodes"]),
        )
        lab.require_single_holders()
        print()
