"""Measures what watches and leases cost, and checks it against targets.

Each figure is of a cluster of its own. CPU time is that of the node's process: it says the same on
a busy machine, while what passes on the clock does not.
"""

import argparse
import base64
import contextlib
import json
import pathlib
import re
import resource
import selectors
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable

from testbed.cluster import EtcdCluster, Node, QuoinCluster, own_session

_PATIENCE_SECONDS = 120
# Stands in each value that is watched, and nowhere else.
_MARK = b"~event~"


def quoin(programs: pathlib.Path, count: int) -> QuoinCluster:
    return QuoinCluster(programs, size=count, ports=25100, prefix=own_session)


class Watchers:
    """Connections that watch, and how many events they were told."""

    def __init__(self, server: Node, count: int, hello: Callable[[int], bytes]) -> None:
        self._selector = selectors.DefaultSelector()
        self._tails: dict[socket.socket, bytes] = {}
        self.events = 0
        for number in range(count):
            connection = socket.create_connection(("127.0.0.1", server.port))
            connection.sendall(hello(number))
            connection.setblocking(False)
            self._selector.register(connection, selectors.EVENT_READ)
            self._tails[connection] = b""

    def listen(self, until: Callable[[], bool]) -> None:
        end = time.monotonic() + _PATIENCE_SECONDS
        while not until():
            if time.monotonic() > end:
                raise TimeoutError(f"{self.events} events came, and no more")
            for key, _ in self._selector.select(0.1):
                connection = key.fileobj
                assert isinstance(connection, socket.socket)
                bytes_read = connection.recv(1 << 18)
                if not bytes_read:
                    raise ConnectionError("a watch has ended")
                text = self._tails[connection] + bytes_read
                self.events += text.count(_MARK)
                self._tails[connection] = text[-len(_MARK) + 1 :]

    def count_to(self, events: int) -> None:
        self.listen(lambda: self.events >= events)

    def settle(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.listen(lambda: time.monotonic() > end)

    def close(self) -> None:
        for connection in self._tails:
            connection.close()


def watch_request(query: str) -> bytes:
    return f"GET /v1/watch?{query} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()


def grpc_watch(key: bytes) -> bytes:
    """What a client of etcd sends to watch one key (RFC 9113, RFC 7541; nothing is compressed)."""

    def text(value: bytes) -> bytes:
        return bytes([len(value)]) + value

    def frame(kind: int, flags: int, stream: int, body: bytes) -> bytes:
        head = len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big")
        return head + body

    window = (1 << 31) - 1
    settings = (4).to_bytes(2, "big") + window.to_bytes(4, "big")
    headers = b"\x83\x86\x04" + text(b"/etcdserverpb.Watch/Watch") + b"\x01" + text(b"localhost")
    headers += b"\x0f\x10" + text(b"application/grpc") + b"\0" + text(b"te") + text(b"trailers")
    create = b"\x0a" + text(key)
    message = b"\x0a" + text(create)
    return (
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
        + frame(4, 0, 0, settings)
        + frame(8, 0, 0, (window - 65535).to_bytes(4, "big"))
        + frame(1, 4, 1, headers)
        + frame(0, 0, 1, b"\0" + len(message).to_bytes(4, "big") + message)
    )


def repeat(server: Node, request: bytes, count: int) -> bytes:
    """Sends a request so often, 100 at a time, and returns the answers."""
    answers = b""
    with socket.create_connection(("127.0.0.1", server.port), _PATIENCE_SECONDS) as connection:
        for sent in range(0, count, 100):
            batch = min(100, count - sent)
            connection.sendall(request * batch)
            found = b""
            while found.count(b"HTTP/1.1 ") < batch or not found.endswith(b"}"):
                more = connection.recv(1 << 16)
                if not more:
                    raise ConnectionError("the node hung up")
                found += more
            if found.count(b"HTTP/1.1 200") < batch:
                raise ConnectionError(found[:300].decode())
            answers += found
    return answers


def post(method: str, path: str, body: bytes) -> bytes:
    head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n"
    return head.encode() + body


def write(server: Node, key: str, count: int) -> None:
    repeat(server, post("PUT", f"/v1/kv/{key}", _MARK), count)


def write_to_etcd(server: Node, count: int) -> None:
    pair = {"key": base64.b64encode(b"hot").decode(), "value": base64.b64encode(_MARK).decode()}
    repeat(server, post("POST", "/v3/kv/put", json.dumps(pair).encode()), count)


def idle_watches(programs: pathlib.Path, count: int = 10_000, puts: int = 40_000) -> None:
    with quoin(programs, 3) as cluster:
        leader, servers = cluster.leader_node(), cluster.nodes
        bench = [
            str(programs / "kvctl"), "bench", "put", "--count", str(puts), "--endpoints",
            f"127.0.0.1:{leader.port}",
        ]  # fmt: skip

        def cost() -> float:
            """The least of some trials: others on this machine only add to it."""
            costs = []
            for _ in range(3):
                before = sum(server.cpu_seconds() for server in servers)
                subprocess.run(bench, check=True, stdout=subprocess.DEVNULL)
                after = sum(server.cpu_seconds() for server in servers)
                costs.append((after - before) / puts * 1e6)
            return min(costs)

        before = leader.memory()
        question = b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"
        quiet = Watchers(leader, count, lambda _: question)
        quiet.settle(3)
        connection = (leader.memory() - before) / count
        quiet.close()
        time.sleep(3)
        watchers = Watchers(leader, count, lambda number: watch_request(f"key=idle/{number}"))
        watchers.settle(3)
        each = (leader.memory() - before) / count
        watchers.close()
        # In turns, since the store grows and the machine's speed drifts.
        pairs = []
        for _ in range(9):
            time.sleep(1)
            alone = cost()
            watchers = Watchers(leader, count, lambda number: watch_request(f"key=idle/{number}"))
            watchers.settle(1)
            pairs.append((cost(), alone))
            watchers.close()
        beside, without = sorted(pairs, key=lambda pair: pair[0] / pair[1])[len(pairs) // 2]
        print(
            f"{count:,} idle watches: {each / 1024:.2f} KiB each, {connection / 1024:.2f} of them "
            f"for the connection; a put takes all nodes {beside:.1f} µs beside them and "
            f"{without:.1f} µs without, {(beside / without - 1) * 100:+.1f} %"
        )


def deliver(
    name: str, server: Node, hello: bytes, put: Callable[[Node, int], None], puts: int
) -> None:
    count = 1000
    watchers = Watchers(server, count, lambda _: hello)
    watchers.settle(2)
    before, start = server.cpu_seconds(), time.monotonic()
    writer = threading.Thread(target=put, args=(server, puts))
    writer.start()
    watchers.count_to(puts * count)
    seconds, used = time.monotonic() - start, server.cpu_seconds() - before
    writer.join()
    print(
        f"{name}: {watchers.events / seconds:,.0f} events a second; "
        f"{used / watchers.events * 1e6:.2f} µs of CPU each"
    )
    watchers.close()


def hot_key(programs: pathlib.Path, puts: int = 1000) -> None:
    program = shutil.which("etcd")
    print("one key, 1,000 watchers:")
    with quoin(programs, 1) as cluster:
        (server,) = cluster.nodes
        deliver(
            "  /v1/watch", server, watch_request("key=hot"),
            lambda node, count: write(node, "hot", count), puts,
        )  # fmt: skip
        deliver(
            "  etcd's API of Quoin", server, grpc_watch(b"hot"),
            lambda node, count: write(node, "hot", count), puts,
        )  # fmt: skip
    if program is None:
        print("  no etcd on PATH: nothing to compare with")
        return
    with EtcdCluster(pathlib.Path(program), size=1, ports=25200) as etcd:
        deliver("  etcd", etcd.nodes[0], grpc_watch(b"hot"), write_to_etcd, puts)


def since_revision(programs: pathlib.Path, keys: int = 1_000_000) -> None:
    with quoin(programs, 1) as cluster:
        (server,) = cluster.nodes
        for first in range(0, keys, 100):
            numbers = range(first, first + 100)
            puts = [{"put": {"key": f"key-{number:08d}", "value": "v"}} for number in numbers]
            cluster.call(1, "POST", "/v1/txn", {"success": puts})
        revision = cluster.call(1, "PUT", "/v1/kv/start", "x")["revision"]
        assert isinstance(revision, int)
        # All over the store.
        for number in range(0, keys, keys // 1000):
            write(server, f"key-{number:08d}", 1)
        times = []
        before = server.cpu_seconds()
        for _ in range(11):
            start = time.monotonic()
            watchers = Watchers(
                server, 1, lambda _: watch_request(f"prefix=key-&from_revision={revision + 1}")
            )
            watchers.count_to(1000)
            times.append((time.monotonic() - start) * 1000)
            watchers.close()
        used = (server.cpu_seconds() - before) / len(times) * 1000
        times.sort()
        print(
            f"1,000 changes since a revision, among {keys:,} keys: all there after "
            f"{times[0]:.1f} ms at least, {times[5]:.1f} in the median; {used:.1f} ms of CPU"
        )


def leases(programs: pathlib.Path, count: int = 100_000, seconds: int = 20) -> None:
    with quoin(programs, 3) as cluster:
        leader = cluster.leader_node()
        servers = sorted(cluster.nodes, key=lambda node: node is not leader)
        lists: list[list[int]] = []

        def keep_alive(node: Node, span: float) -> int:
            """Renews all of them, a third of their time apart; how many live in the end."""
            end = time.monotonic() + span
            while True:
                start = time.monotonic()
                alive = 0
                for part in lists:
                    request = {"leases": part}
                    times = cluster.call(node.number, "POST", "/v1/leases/renew", request)["ttl_ms"]
                    assert isinstance(times, list)
                    alive += sum(1 for left in times if left > 0)
                if time.monotonic() > end:
                    return alive
                time.sleep(max(0.0, start + 10 / 3 - time.monotonic()))

        while len(lists) < count // 10_000:
            answers = repeat(leader, post("POST", "/v1/leases", b'{"ttl":"10s"}'), 10_000)
            lists.append([int(found) for found in re.findall(rb'"lease":(\d+)', answers)])
            keep_alive(leader, 0)
        before = [server.cpu_seconds() for server in servers]
        start = time.monotonic()
        alive = keep_alive(leader, seconds)
        span = time.monotonic() - start
        shares = [
            (server.cpu_seconds() - used) / span * 100
            for server, used in zip(servers, before, strict=True)
        ]
        print(
            f"{alive:,} leases of 10 s, renewed in lists: "
            + ", ".join(f"{share:.1f} %" for share in shares)
            + " of a core for the leader and its followers"
        )
        leader.kill()
        for _ in range(100):
            with contextlib.suppress(OSError):
                alive = keep_alive(servers[1], 0)
                break
            time.sleep(0.1)
        print(f"after a failover {alive:,} of them live")


def main() -> None:
    trials: dict[str, Callable[[pathlib.Path], None]] = {
        "idle": idle_watches, "hot": hot_key, "since": since_revision, "leases": leases,
    }  # fmt: skip
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=pathlib.Path, required=True)
    parser.add_argument("trials", nargs="*", help=f"of {', '.join(trials)}; else all")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    for trial in options.trials or trials:
        trials[trial](options.programs)


if __name__ == "__main__":
    main()
