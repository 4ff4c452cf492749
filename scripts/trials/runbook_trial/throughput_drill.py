"""A balancer's throughput against that of HAProxy in TCP mode, on the same holder."""

import json
import re
import statistics
import subprocess
from collections.abc import Callable

from nspawn import Failed, wait_until
from service_cluster import WEB, ServiceCluster

_ROUNDS, _SECONDS = 5, 3
_HTTP, _BULK = 8080, 5201
# HAProxy's ports are the backend's, plus this when it uses splice(2).
_SPLICE = 1
_BALANCERS = {_HTTP: "10.0.0.101", _BULK: "10.0.0.102"}
_PROXY = """
listen proxy{listen}
    bind :{listen}
    mode tcp
    no log
    {option}
    server backend {server}:{port}
"""
_BACKEND = f"""
defaults
    mode http
    timeout client 10s
    timeout server 10s
    timeout connect 10s
frontend backend
    bind :{_HTTP}
    http-request return status 200 content-type text/plain string ok
"""


class ThroughputDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster

    def run(self) -> None:
        cluster, server = self._cluster, self._cluster.server
        options = {0: "", _SPLICE: "option splice-request\n    option splice-response"}
        cluster.create(
            "".join(
                _PROXY.format(listen=port + offset, option=option, server=server.address, port=port)
                for port in _BALANCERS
                for offset, option in options.items()
            )
        )
        cluster.install(server, "haproxy")
        (server.root / "etc/haproxy/haproxy.cfg").write_text(_BACKEND)
        server.must("systemctl restart haproxy")
        for host in cluster.hosts:
            host.must("kvctl setup --balancer")
        holder = cluster.holder(WEB)
        for port, address in _BALANCERS.items():
            # iperf3 would take a health check for a client.
            backend = f"--backends {server.address}:{port} --backend-check none"
            cluster.witness.must(f"kvctl balancer add port{port} {address}:{port} {backend}")
        for address in _BALANCERS.values():
            cluster.holder(address)
            cluster.move(address, holder)
        history = cluster.witness.must("kvctl address history web").count("\n")
        slower = [
            unit
            for unit, port, measure in (
                ("Gbit/s", _BULK, self._bulk),
                ("requests/s", _HTTP, self._wrk),
                ("connections/s", _HTTP, lambda *to: self._wrk(*to, "-H", "Connection: close")),
            )
            if not self._compare(unit, port, measure)
        ]
        is_together = all(cluster.holder(address) is holder for address in _BALANCERS.values())
        if cluster.witness.must("kvctl address history web").count("\n") != history:
            raise Failed("HAProxy's address moved under load")
        if not is_together:
            raise Failed("a balancer's address moved under load")
        if slower:
            raise Failed(f"the balancer is slower than HAProxy in {slower}")

    def _compare(self, unit: str, port: int, measure: Callable[[str, int], float]) -> bool:
        """Whether the balancer is at least as fast. The direct path shows the generator's limit."""
        print(f"==> {unit}: median (range) of {_ROUNDS} alternating runs", flush=True)
        paths = {
            "direct": (self._cluster.server.address, port),
            "balancer": (_BALANCERS[port], port),
            "HAProxy": (WEB, port),
            "HAProxy, splice": (WEB, port + _SPLICE),
        }
        rounds = [{name: measure(*to) for name, to in paths.items()} for _ in range(_ROUNDS)]
        medians = {}
        for name in paths:
            runs = [figures[name] for figures in rounds]
            medians[name] = statistics.median(runs)
            print(f"    {name:16}{medians[name]:10.1f} ({min(runs):.1f} to {max(runs):.1f})")
        return medians["balancer"] >= max(medians["HAProxy"], medians["HAProxy, splice"])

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
