"""Runs a client through the documented proxies. See scripts/trials/proxies."""

import argparse
import json
import re
import socket
import subprocess
import time
from pathlib import Path

from tenants import PROTOCOLS, add_user
from testbed import network
from testbed.cluster import QuoinCluster
from testbed.process import Process

MACHINES = "10.0.0.1", "10.0.0.2", "10.0.0.3"
COMMANDS = {
    "haproxy": ["haproxy", "-db", "-f"],
    "nginx": ["nginx", "-g", "daemon off; master_process off;", "-e", "stderr", "-c"],
}
# HAProxy's health check takes two seconds to fail, and a node's one to pass.
SETTLING_SECONDS = 3


def use_proxy(clients: Path, cluster: QuoinCluster, situation: str) -> None:
    time.sleep(SETTLING_SECONDS)
    for protocol in PROTOCOLS:
        options = ["--endpoint=localhost:7379", f"--cacert={cluster.ca_file}", "--duration=1s"]
        output = subprocess.check_output([clients, *options, f"--protocol={protocol}", "victim"])
        result = json.loads(output)
        if result["failures"]:
            raise RuntimeError(f"{situation}, over {protocol}: {result['error']}")
        print(f"{situation}, over {protocol}: {result['successes']} requests succeeded", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser()
    for name in "programs", "clients", "data", "page":
        parser.add_argument(f"--{name}", type=Path, required=True)
    options = parser.parse_args()
    files = dict(re.findall(r"(?s)```text\n# /etc/(\w+)/\S+\n(.*?)```", options.page.read_text()))
    network.isolate()
    network.add_bridge("switch", "10.0.0.200")
    hosts = [network.Namespace(f"h{n}", address) for n, address in enumerate(MACHINES, start=1)]
    for host in hosts:
        host.create("switch")
    with QuoinCluster(
        options.programs, options.data, machines=MACHINES, prefix=lambda n: hosts[n - 1].prefix
    ) as cluster:
        add_user(cluster, "victim")
        for name, command in COMMANDS.items():
            file = cluster.directory / f"{name}.conf"
            file.write_text(files[name].replace("/etc/haproxy/authority.pem", str(cluster.ca_file)))
            proxy = Process([*command, file], cluster.directory / f"{name}.log")
            proxy.start()
            cluster.wait_until(name, lambda: not socket.socket().connect_ex(("127.0.0.1", 7379)))
            cluster.wait_for(1, "GET", "/v1/cluster/health")
            use_proxy(options.clients, cluster, name)
            leader = cluster.leader_node()
            cluster.kill(leader.number)
            cluster.leader_node()
            use_proxy(options.clients, cluster, f"{name} after a failover")
            proxy.stop()
            cluster.start_nodes(leader)


if __name__ == "__main__":
    main()
