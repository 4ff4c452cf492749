"""Takes a screenshot of a busy cluster's dashboard. scripts/demos/picture isolates it."""

import base64
import http.client
import itertools
import os
import re
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path

from dashboard_visitor import Visitor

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


def start(host: str, command: str, settings: dict[str, str] | None = None) -> None:
    """Starts a daemon in the host's network, and with its host name."""
    named = ["unshare", "--uts", "sh", "-c", f'hostname {host} && exec "$@"', "sh"]
    subprocess.Popen(
        ["ip", "netns", "exec", host, *named, *command.split()],
        env=os.environ | (settings or {}),
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )


def create_network() -> None:
    # `ip netns` keeps its names under /run, which must not be the machine's.
    run("mount -t tmpfs tmpfs /run")
    run("ip link set lo up")
    run("ip link add lan up type bridge")
    run(f"ip address add {CLIENT}/24 dev lan")
    for host, address in (NODES | BACKENDS).items():
        run(f"ip netns add {host}")
        run(f"ip link add {host} up master lan type veth peer name eth0 netns {host}")
        run(f"ip -n {host} address add {address}/24 dev eth0")
        run(f"ip -n {host} link set eth0 up")
        run(f"ip -n {host} link set lo up")


def start_node(host: str, command: str) -> None:
    guard = f"/run/{host}.sock"
    start(host, f"vipguard --socket {guard} --networks {NETWORK} --forwarding ipv4")
    settings = {
        "QUOIN_VIP_MODE": "interface",
        "QUOIN_VIP_ADDRESS": f"{VIP}/32",
        "QUOIN_VIP_INTERFACE": "eth0",
        "QUOIN_VIP_GUARD": guard,
        "QUOIN_ADDRESSES_NETWORKS": NETWORK,
        "QUOIN_BACKUP_TO": str(Path(f"backups-{host}").resolve()),
    }
    start(host, command, settings)


def wait_for_status(text: str) -> None:
    deadline = time.monotonic() + 60
    while True:
        status = subprocess.run(["kvctl", "status"], check=False, capture_output=True, text=True)
        if text in status.stdout:
            return
        if time.monotonic() > deadline:
            raise SystemExit(f"kvctl status lacks '{text}':\n{status.stdout}{status.stderr}")
        time.sleep(0.5)


def start_cluster() -> None:
    created = run(f"ip netns exec n1 kvctl cluster init --machine {NODES['n1']} --data n1")
    os.environ |= {
        "QUOIN_ENDPOINTS": f"https://{VIP}:7379",
        "QUOIN_CACERT": "n1/n1/tls/authority.pem",
        "QUOIN_USER": "root",
        "QUOIN_PASSWORD_FILE": "n1/root-password",
    }
    start_node("n1", "kvnode --config n1/n1/node.yaml")
    wait_for_status("leader")
    for host, join in zip(("n2", "n3"), re.findall(r"kvnode join \S+", created), strict=True):
        start_node(host, f"{join} --data {host}")
        wait_for_status(NODES[host])
    wait_for_status("can lose 1 more")


def start_balancer() -> None:
    Path("site").mkdir()
    Path("site/index.html").write_text("shop\n" * 4000)
    for host in BACKENDS:
        start(host, "python3 -m http.server 8080 --directory site --protocol HTTP/1.1")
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


def main(work: Path, picture: Path) -> None:
    os.chdir(work)
    create_network()
    start_cluster()
    start_balancer()
    run("kvctl bench get -c 16 --keys 20000 --fill --count 1")
    in_background(load_store)
    for _ in range(BALANCED_CONNECTIONS):
        in_background(load_balancer)
    with Photographer("chromium", 1280, None) as browser:
        password = Path("n1/root-password").read_text().strip()
        browser.visit(f"https://{VIP}:7379/", "root", password)
        browser.watch(GRAPH_SECONDS)
        browser.see("#banner-title", "Healthy")
        browser.save_overview(picture)
    print(f"wrote {picture}")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
