"""The part of scripts/demos/haproxy that runs services in the lab, kills them, and counts."""

import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import haproxy_clients
from demo_lab import HOSTS, Lab, inside

ADDRESS = "10.77.0.150"
PORT = 80
PROXIES = (1, 2)
PROXY = """
defaults
  mode http
  timeout connect 200ms
  timeout client 2s
  timeout server 2s
  retries 2
  option redispatch
  retry-on conn-failure empty-response response-timeout
frontend web
  bind *:80
  monitor-uri /alive
  default_backend servers
backend servers
  option httpchk GET /
  default-server check inter 200ms fall 2 rise 2
"""
# HAProxy plays the web servers too: Python's own would not keep up with the clients.
WEB = """
frontend page
  mode http
  timeout client 2s
  bind *:8080
  http-request return status 200 content-type text/plain string here
"""
MOVES = 10


class Proxies(Lab):
    """Web servers, and the proxies in front of them."""

    def serve(self) -> None:
        """Starts them all."""
        (self.folder / "web.cfg").write_text(WEB)
        servers = "".join(f"  server h{n} 10.77.0.1{n}:8080\n" for n in HOSTS)
        (self.folder / "proxy.cfg").write_text(PROXY + servers)
        for n in HOSTS:
            self.start(f"web {n}", *inside(f"h{n}", "haproxy", "-db", "-f", "web.cfg"))
        for n in PROXIES:
            self.start(f"proxy {n}", *inside(f"h{n}", "haproxy", "-db", "-f", "proxy.cfg"))


def under_load(what: str, strike: Callable[[], None]) -> haproxy_clients.Count:
    """Does something while clients ask, and prints what they counted."""
    asking = inside("cl", sys.executable, haproxy_clients.__file__, ADDRESS, str(PORT))
    pipe = subprocess.PIPE
    with subprocess.Popen(asking, stdin=pipe, stdout=pipe, text=True) as clients:
        if clients.stdout:
            clients.stdout.readline()
        time.sleep(1)
        strike()
        time.sleep(3)
        count = haproxy_clients.Count(**json.loads(clients.communicate()[0]))
    print(
        f"{what:32} {count.asked:6} requests {count.failed:4} failed {count.failed_twice:4} twice"
        f"   longest silence {count.silence_ms:5} ms",
        flush=True,
    )
    return count


def demonstrate(lab: Proxies) -> None:
    """Moves the address, and kills one thing after the other, while clients ask."""
    lab.serve()
    nodes = ",".join(map(str, PROXIES))
    check = f"http://127.0.0.1:{PORT}/alive"
    options = ("--name", "web", "--nodes", nodes, "--check", check, "--interval", "50ms")
    lab.control("address", "add", ADDRESS, *options, "--fall", "1")
    lab.holder(ADDRESS)
    time.sleep(1)

    def move_to_and_fro() -> None:
        for _ in range(MOVES):
            (other,) = set(PROXIES) - {lab.holder(ADDRESS)}
            lab.control("address", "move", ADDRESS, "--to", str(other))
            # A second try should not meet the next move.
            time.sleep(0.5)

    under_load("nothing happens", lambda: None)
    moved = under_load(f"the address is moved {MOVES} times", move_to_and_fro)
    under_load("a web server is killed", lambda: lab.kill("web 3"))
    holder = lab.holder(ADDRESS)
    crashed = under_load("the HAProxy with the address", lambda: lab.kill(f"proxy {holder}"))
    proxy = inside(f"h{holder}", "haproxy", "-db", "-f", "proxy.cfg")
    lab.start(f"proxy {holder}", *proxy)
    second = lab.holder(ADDRESS, beside=holder)
    # The worse case: the others must elect a leader before anybody gets the address.
    lab.control("leader", "move", "--to", str(second))
    time.sleep(1)
    killed = under_load("its node, which also leads", lambda: lab.kill_node(second))
    print(lab.control("address", "history", "web"), end="")
    if moved.failed_twice:
        raise SystemExit("FAILED: a planned move failed requests that were tried once more")
    if max(crashed.failed, killed.failed) > haproxy_clients.RATE // 10:
        raise SystemExit("FAILED: a killed holder cost more than 100 ms of requests")


def main() -> None:
    """`demo_haproxy.py KVCTL LAB`."""
    with tempfile.TemporaryDirectory() as folder:
        lab = Proxies(sys.argv[1], Path(sys.argv[2]), Path(folder))
        try:
            demonstrate(lab)
        finally:
            lab.stop()


if __name__ == "__main__":
    main()
