"""The throughput of NAT and direct mode, against the last release and HAProxy in TCP mode."""

import json
import re
import statistics
import subprocess
from collections.abc import Callable

from nspawn import Failed, Machine, wait_until
from service_cluster import RELEASE, ServiceCluster

_ROUNDS, _SECONDS = 15, 1
_HTTP, _BULK = 8080, 5201
# HAProxy's ports are the backend's, plus this when it uses splice(2).
_SPLICE = 1
_RELEASED = f"NAT of {RELEASE}"
# An address for each port, because the release allows no more.
_BALANCERS = {
    name: {_HTTP: f"10.0.0.{number}", _BULK: f"10.0.0.{number + 1}"}
    for name, number in ((_RELEASED, 101), ("NAT", 103), ("direct", 105))
}
# The least ratio of the first path's throughput to the second's.
_TARGETS = (
    ("NAT", _RELEASED, 0.95),
    ("direct", "NAT", 0.95),
    ("NAT", "HAProxy", 1),
    ("NAT", "HAProxy, splice", 1),
)
_PROXY = """
listen proxy{listen}
    bind :{listen}
    mode tcp
    no log
    {option}
    server backend {server}:{port}
"""
_DEFAULTS = """
defaults
    mode http
    timeout client 10s
    timeout server 10s
    timeout connect 10s
"""
_BACKEND = f"""
frontend backend
    bind :{_HTTP}
    http-request return status 200 content-type text/plain string ok
"""


class ThroughputDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster

    def run(self) -> None:
        self._create()
        before = self._assignments()
        misses = [
            *self._compare("Gbit/s", _BULK, self._bulk),
            *self._compare("requests/s", _HTTP, self._wrk),
            *self._compare(
                "connections/s", _HTTP, lambda *to: self._wrk(*to, "-H", "Connection: close")
            ),
        ]
        if self._assignments() != before:
            raise Failed("an address was reassigned under load")
        if misses:
            raise Failed(f"too slow: {misses}")

    def _create(self) -> None:
        """Each version is a cluster of one node, and HAProxy has a host without Quoin's rules."""
        cluster, server = self._cluster, self._cluster.server
        current, released, proxy = cluster.nodes
        if not cluster.can_install(RELEASE):
            raise Failed(f"needs {RELEASE} in git, and its binaries in QUOIN_RELEASED")
        released.must("dpkg --purge quoin")
        cluster.install(released, RELEASE)
        options = {0: "", _SPLICE: "option splice-request\n    option splice-response"}
        listeners = "".join(
            _PROXY.format(listen=port + offset, option=option, server=server.address, port=port)
            for port in (_HTTP, _BULK)
            for offset, option in options.items()
        )
        for machine, text in ((proxy, listeners), (server, _BACKEND)):
            cluster.install(machine, "haproxy")
            (machine.root / "etc/haproxy/haproxy.cfg").write_text(_DEFAULTS + text)
            machine.must("systemctl restart haproxy")
        for host in cluster.hosts:
            host.must(f"kvctl setup --host {host.address} --balancer")
        # That release's setup can return before its node accepts root's certificate.
        wait_until("the release's node", lambda: released.run("kvctl put ready yes").status == 0)
        for address in _BALANCERS["direct"].values():
            server.accept_direct(address)
        self._add(released, _RELEASED)
        self._add(current, "NAT")
        self._add(current, "direct", "--mode direct")

    def _add(self, host: Machine, path: str, options: str = "") -> None:
        for port, address in _BALANCERS[path].items():
            # iperf3 would take a health check for a client.
            backend = f"--backends {self._cluster.server.address}:{port} --backend-check none"
            host.must(f"kvctl balancer add at{address} {address}:{port} {backend} {options}")
            self._cluster.holder(address)

    def _assignments(self) -> list[int]:
        lists = (json.loads(host.must("kvctl address ls -o json")) for host in self._cluster.hosts)
        return [entry["since_ms"] for listed in lists for entry in listed["addresses"]]

    def _compare(self, unit: str, port: int, measure: Callable[[str, int], float]) -> list[str]:
        """Returns the missed targets. Ratios are taken within a round, which cancels slow drift."""
        print(f"==> {unit}: median (range) of {_ROUNDS} alternating runs", flush=True)
        proxy = self._cluster.nodes[2].address
        paths = [
            ("no balancer", self._cluster.server.address, port),
            *((name, addresses[port], port) for name, addresses in _BALANCERS.items()),
            ("HAProxy", proxy, port),
            ("HAProxy, splice", proxy, port + _SPLICE),
        ]
        rounds = [
            {name: measure(host, to) for name, host, to in (paths[::-1] if number % 2 else paths)}
            for number in range(_ROUNDS)
        ]
        for name in rounds[0]:
            runs = [figures[name] for figures in rounds]
            print(
                f"    {name:16}{statistics.median(runs):10.1f} ({min(runs):.1f} to {max(runs):.1f})"
            )
        misses = []
        for path, base, least in _TARGETS:
            low, ratio, high = statistics.quantiles(run[path] / run[base] for run in rounds)
            print(f"    {path} / {base}: {ratio:.2f} (quartiles {low:.2f}, {high:.2f})", flush=True)
            if ratio < least:
                misses.append(f"{path} against {base} in {unit}")
        return misses

    def _generate(self, *words: object) -> str:
        with self._cluster.client.in_network(*words) as generator:
            try:
                output = generator.communicate(timeout=_SECONDS + 30)[0]
            except subprocess.TimeoutExpired:
                raise Failed(f"{words} did not end") from None
        if generator.returncode != 0:
            raise Failed(f"{words} failed:\n{output}")
        return output

    def _bulk(self, host: str, port: int) -> float:
        server = self._cluster.server
        with server.in_network("iperf3", "--server", "--one-off", "--port", _BULK):
            wait_until("iperf3", lambda: f":{_BULK} " in server.must("ss -ltn"))
            options = ("--time", _SECONDS, "--parallel", 4, "--zerocopy", "--reverse", "--json")
            report = json.loads(self._generate("iperf3", "-c", host, "-p", port, *options))
        return float(report["end"]["sum_received"]["bits_per_second"]) / 1e9

    def _wrk(self, host: str, port: int, *options: str) -> float:
        report = self._generate(
            "wrk", "-t1", "-c64", f"-d{_SECONDS}s", *options, f"http://{host}:{port}/"
        )
        rate = re.search(r"Requests/sec: *([\d.]+)", report)
        if not rate or "Socket errors" in report or "Non-2xx" in report:
            raise Failed(f"requests failed:\n{report}")
        return float(rate[1])
