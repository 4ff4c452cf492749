"""The machines of KEEPALIVED.md, with a server and a client: what the service drills start from."""

import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence

from nspawn import Machine, NetworkHost, wait_until
from runbook import Runbook, expect

RELEASE = "341ddb09"
SETUP = "Two machines and a witness"
# The address that the section gives to HAProxy.
WEB = "10.0.0.80"
# Makes HAProxy respond with the name of its host.
HOST_NAME_FRONTEND = """
frontend web
    bind :80
    http-request return status 200 content-type text/plain lf-string %H
"""


def script(name: str) -> tuple[str, pathlib.Path]:
    """The command for a Python program in this directory."""
    return sys.executable, pathlib.Path(__file__).with_name(name)


def count_connections(client: "subprocess.Popen[str]") -> dict[str, int]:
    """How many connections of an echo_traffic.py client work, by backend."""
    assert client.stdin and client.stdout
    print(file=client.stdin, flush=True)
    counts: dict[str, int] = json.loads(client.stdout.readline() or "{}")
    print(f"    {sum(counts.values())} connections, by backend: {counts}", flush=True)
    return counts


class ServiceCluster:
    """`debs` has a directory of Debian packages for each program that a drill installs."""

    def __init__(self, book: Runbook, machines: Sequence[Machine], debs: pathlib.Path) -> None:
        self.book, self._debs = book, debs
        self.nodes, self.hosts = machines[:3], machines[:2]
        self.witness, self.server, self.client = machines[2:]

    def can_install(self, program: str) -> bool:
        return (self._debs / program).is_dir()

    def install(self, machine: Machine, program: str, resolves: bool = False) -> None:
        """With `resolves`, apt finds the order in which the packages must be installed."""
        shutil.copytree(self._debs / program, machine.root / "root" / program)
        if not resolves:
            machine.must(f"dpkg --install {program}/*.deb")
            return
        # apt takes a package that its lists name from its cache or the network, not from a path.
        machine.must(f"cp {program}/*.deb /var/cache/apt/archives")
        machine.must(f"apt-get install --yes --no-install-recommends ./{program}/*.deb")

    def create(self, haproxy: str = "") -> None:
        """Runs the documented setup. `haproxy` is added to Debian's configuration of it."""
        for host in self.hosts:
            self.install(host, "haproxy")
            with (host.root / "etc/haproxy/haproxy.cfg").open("a") as configuration:
                configuration.write(haproxy)
        expect(self.book.run(SETUP), "two voters tolerate no failure")
        self.wait_for("kvctl status", "witness")

    def create_voters(self) -> None:
        """Runs INSTALL.md's setup instead, on machines that have a package installed."""
        (_, first), *_ = (c for c in self.book.commands("Create the cluster") if "setup" in c[1])
        joins = re.findall(r"kvctl setup --join \S+", self.nodes[0].must(first))
        for node, line in zip(self.nodes[1:], joins, strict=False):
            node.must(line)
        self.wait_for_all_nodes()

    def wait_for(self, command: str, text: str) -> None:
        wait_until(f"'{text}' from {command}", lambda: text in self.witness.run(command).text)

    def wait_for_all_nodes(self) -> None:
        self.wait_for("kvctl status", "can lose 1 more")

    def wait_for_standby(self, address: str) -> None:
        def has_standby() -> bool:
            listed = json.loads(self.witness.must("kvctl --timeout 20s address ls -o json"))
            entry = next(entry for entry in listed["addresses"] if entry["address"] == address)
            condition = entry["condition"]
            return condition["state"] == "serving" and bool(condition["standbys"])

        wait_until(f"a standby for {address}", has_standby)

    def hosts_with(self, address: str) -> list[Machine]:
        running = [host for host in self.hosts if host.is_on]
        return [host for host in running if f" {address}/" in host.run("ip address").text]

    def holder(self, address: str) -> Machine:
        found: list[Machine] = []

        def is_held() -> bool:
            found[:] = self.hosts_with(address)
            return len(found) == 1

        wait_until(f"one holder of {address}", is_held)
        return found[0]

    def serves_web(self) -> bool:
        """Whether the client reaches HOST_NAME_FRONTEND on the only holder."""
        response = self.client.run(f"curl -s -m 1 http://{WEB}/").text
        return [host.name for host in self.hosts_with(WEB)] == [response]

    def other_host(self, host: Machine) -> Machine:
        return next(other for other in self.hosts if other is not host)

    def node_id(self, node: Machine) -> int:
        return self.nodes.index(node) + 1

    def move(self, address: str, host: Machine) -> None:
        self.witness.must(f"kvctl address move {address} --to {self.node_id(host)} --timeout 30s")
        wait_until(f"{address} on {host.name}", lambda: self.hosts_with(address) == [host])

    @contextlib.contextmanager
    def traffic(self, machine: NetworkHost, *words: object) -> Iterator["subprocess.Popen[str]"]:
        with machine.in_network(*script("echo_traffic.py"), *words) as process:
            yield process

    def leader(self) -> Machine:
        found: list[str] = []

        def is_elected() -> bool:
            found[:] = re.findall(r"^leader +n(\d)", self.witness.run("kvctl status").text, re.M)
            return bool(found)

        wait_until("a leader", is_elected)
        return self.nodes[int(found[0]) - 1]
