"""Takes a screenshot of a busy cluster's dashboard. scripts/demos/picture isolates it."""

import base64
import http.client
import itertools
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path

from dashboard_visitor import Visitor
from testbed import network
from testbed.cluster import QuoinCluster
from testbed.process import Process

NETWORK = "10.0.0.0/24"
NODES = {"n1": "10.0.0.1", "n2": "10.0.0.2", "n3": "10.0.0.3"}
BACKENDS = {"web1": "10.0.0.11", "web2": "10.0.0.12", "web3": "10.0.0.13"}
CLIENT = "10.0.0.200"
VIP = "10.0.0.100"
BALANCER = "10.0.0.101"
# Almost fills the graphs, which switch to a longer period after two minutes.
GRAPH_SECONDS = 110
BALANCED_CONNECTIONS = 24
# Requests per second, each for a few seconds.
RATES = (500, 700, 600, 900, 1200, 800, 1000, 700)


def run(command: str) -> str:
    return subprocess.run(command.split(), check=True, stdout=subprocess.PIPE, text=True).stdout


def create_host(name: str, address: str) -> list[str]:
    """Returns the prefix that runs a command in the host's network, and with its host name."""
    host = network.Namespace(name, address)
    host.create("lan")
    return [*host.prefix, "unshare", "--uts", "sh", "-c", f'hostname {name} && exec "$@"', "sh"]


def start_cluster(programs: Path) -> None:
    prefixes = [create_host(*node) for node in NODES.items()]
    cluster = QuoinCluster(
        programs, Path("cluster"), machines=list(NODES.values()), prefix=lambda n: prefixes[n - 1]
    )
    cluster.add_guards(NETWORK, "--forwarding", "ipv4")
    for node in cluster.nodes:
        node.environment |= {
            "QUOIN_VIP_MODE": "interface",
            "QUOIN_VIP_ADDRESS": f"{VIP}/32",
            "QUOIN_VIP_INTERFACE": "eth0",
            "QUOIN_BACKUP_TO": str(cluster.directory / f"backups-{node.number}"),
        }
    cluster.start()
    os.environ |= {
        "QUOIN_ENDPOINTS": f"https://{VIP}:7379",
        "QUOIN_CACERT": str(cluster.ca_file),
        "QUOIN_USER": "root",
        "QUOIN_PASSWORD_FILE": "cluster/root-password",
    }
    cluster.wait_until(
        "three voters", lambda: "can lose 1 more" in subprocess.getoutput("kvctl status")
    )


def start_backends() -> None:
    Path("site").mkdir()
    Path("site/index.html").write_text("shop\n" * 4000)
    server = ["python3", "-m", "http.server", "8080", "--directory=site", "--protocol=HTTP/1.1"]
    for host, address in BACKENDS.items():
        Process([*create_host(host, address), *server], Path(f"{host}.log")).start()


def start_balancer() -> None:
    backends = ",".join(f"{address}:8080" for address in BACKENDS.values())
    run(f"kvctl balancer add shop {BALANCER}:80 --backends {backends}=2 --backend-check /")


def load_store() -> None:
    for rate in itertools.cycle(RATES):
        run(f"kvctl bench mixed -c 16 --keys 20000 --put-percent 30 --rate {rate} --seconds 12")


def load_balancer() -> None:
    while True:
        connection = http.client.HTTPConnection(BALANCER, timeout=2)
        with suppress(OSError), closing(connection):
            for _ in range(20):
                connection.request("GET", "/")
                connection.getresponse().read()
                time.sleep(1)
        time.sleep(0.1)


def in_background(load: Callable[[], None]) -> None:
    threading.Thread(target=load, daemon=True).start()


class Photographer(Visitor):
    def watch(self, seconds: int) -> None:
        """Waits, and keeps reading the browser's events, so that its pipe does not fill."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self._value("true")
            time.sleep(0.5)

    def save_overview(self, file: Path) -> None:
        """Saves the page down to the end of the balancers."""
        bottom = self._value("document.querySelector('#balancing').getBoundingClientRect().bottom")
        clip = {"x": 0, "y": 0, "width": self._width, "height": round(bottom) + 16, "scale": 1}
        picture = self._order("Page.captureScreenshot", clip=clip, captureBeyondViewport=True)
        file.write_bytes(base64.b64decode(picture["data"]))


def main(programs: Path, work: Path, picture: Path) -> None:
    os.chdir(work)
    network.isolate()
    network.add_bridge("lan", CLIENT)
    start_backends()
    start_cluster(programs)
    start_balancer()
    run("kvctl bench get -c 16 --keys 20000 --fill --count 1")
    in_background(load_store)
    for _ in range(BALANCED_CONNECTIONS):
        in_background(load_balancer)
    with Photographer("chromium", 1280, None) as browser:
        password = Path("cluster/root-password").read_text().strip()
        browser.visit(f"https://{VIP}:7379/", "root", password)
        browser.watch(GRAPH_SECONDS)
        browser.see("#banner-title", "Healthy")
        browser.save_overview(picture)
    print(f"wrote {picture}")


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
