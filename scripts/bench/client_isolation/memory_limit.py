"""Takes full nodes through every phase under a cgroup's limit. See scripts/trials/memory."""

import argparse
import contextlib
import os
import re
import signal
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from tenants import PROTOCOLS, SharedCluster
from testbed import network
from testbed.cluster import Node
from testbed.process import Command

PATIENCE_SECONDS = 600
FILL_ATTEMPTS = 150


class Cgroup:
    """A memory limit without swap, in cgroup v1 or v2."""

    def __init__(self, name: str, limit: int) -> None:
        own = re.search(r"(?m)^\d+:memory:/(.*)$", Path("/proc/self/cgroup").read_text())
        # In v2, a cgroup that holds processes can give its children no controller.
        self.path = Path("/sys/fs/cgroup", f"memory/{own[1]}" if own else "", name)
        self.path.mkdir()
        self._events = self.path / ("memory.oom_control" if own else "memory.events")
        (self.path / ("memory.limit_in_bytes" if own else "memory.max")).write_text(str(limit))
        with contextlib.suppress(OSError):
            (self.path / ("memory.swappiness" if own else "memory.swap.max")).write_text("0")

    @property
    def prefix(self) -> Command:
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', self.path / "cgroup.procs"]

    @property
    def kills(self) -> int:
        return int(re.findall(r"(?m)^oom_kill (\d+)", self._events.read_text())[0])


class Trial:
    def __init__(self, cluster: SharedCluster, cgroups: list[Cgroup], limit: int) -> None:
        self.cluster, self.cgroups, self.limit = cluster, cgroups, limit

    @contextlib.contextmanager
    def phase(self, name: str) -> Iterator[None]:
        began = time.monotonic()
        for node in self.cluster.nodes:
            # Resets the peak.
            Path(f"/proc/{node.pid}/clear_refs").write_text("5")
        try:
            yield
        finally:
            if any(cgroup.kills for cgroup in self.cgroups):
                raise RuntimeError(f"{name}: the kernel killed a node for its memory use")
        self.cluster.check_alive()
        peaks = [(n.memory("VmHWM") - n.memory("RssFile")) >> 20 for n in self.cluster.nodes]
        print(f"{name:28}{time.monotonic() - began:5.0f} s   peaks of {peaks} MiB", flush=True)

    def wait(self, goal: str, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < deadline:
            self.cluster.check_alive()
            with contextlib.suppress(OSError):
                if condition():
                    return
            time.sleep(0.5)
        raise RuntimeError(f"waited {PATIENCE_SECONDS} s for {goal}")

    def stored(self, node: Node) -> int:
        path = "/v1/usage?prefix=noisy/&timeout_ms=60000"
        return int(self.cluster.call(node.number, "GET", path)["total"]["bytes"])

    def await_data(self, size: int) -> None:
        nodes = self.cluster.nodes
        self.wait("the data on all nodes", lambda: all(self.stored(n) == size for n in nodes))

    def fill(self, name: str) -> int:
        """A snapshot that is being written keeps deleted data in memory, so this may repeat."""
        for attempt in range(FILL_ATTEMPTS):
            leader = self.cluster.leader_node()
            result = self.cluster.run_client(leader, "http1", "fill", f"{name}-{attempt}")
            size = self.stored(leader)
            if "memory_full" in result["error"] and size >= self.limit / 2:
                return size
            time.sleep(2)
        raise RuntimeError(f"the cluster took only {size >> 20} MiB: {result['error']}")

    def delete(self, prefix: str) -> None:
        self.cluster.send(self.cluster.leader_node().number, "DELETE", f"/v1/kv?prefix={prefix}")
        self.cluster.kvctl("compact", "--keep", "1")

        def accepts_data() -> bytes:
            number = self.cluster.leader_node().number
            return self.cluster.send(number, "PUT", "/v1/kv/probe", "x" * 100_000)

        self.wait("a large write to succeed", accepts_data)

    def run(self) -> None:
        cluster = self.cluster
        with self.phase("fill"):
            size = self.fill("first")
            self.await_data(size)
        print(f"the nodes hold {size >> 20} MiB of keys and values")
        with self.phase("kill all, and start"):
            cluster.kill(1, 2, 3)
            for node in cluster.nodes:
                node.start()
            self.await_data(size)
        with self.phase("delete half, and refill"):
            for part in 0, 1:
                self.delete(f"noisy/{part}/")
            size = self.fill("second")
            self.await_data(size)
        with self.phase("backup"):
            self.back_up()
            self.await_data(size)
        for protocol in PROTOCOLS:
            with self.phase(f"list over {protocol}"):
                leader = cluster.leader_node()
                result = cluster.run_client(leader, protocol, "--timeout=10m", "list")
                if result["failures"] or result["bytes"] < size:
                    raise RuntimeError(f"the list of {size} bytes is incomplete: {result}")
        with self.phase("catch up from a snapshot"):
            self.catch_up()
        with self.phase("delete all"):
            self.delete("noisy/")
            if (result := cluster.run_client(cluster.nodes[0], "grpc", "victim"))["failures"]:
                raise RuntimeError(f"the cluster has not recovered: {result['error']}")

    def follower(self) -> Node:
        return self.cluster.nodes[self.cluster.leader_node().number % 3]

    def back_up(self) -> None:
        """Both ways: to a file through kvctl, and to a follower's backup directory."""
        saved, backups = self.cluster.directory / "saved", self.cluster.directory / "backups"
        self.cluster.kvctl("snapshot", "save", saved)
        saved.unlink()
        node = self.follower()
        node.stop()
        node.environment["QUOIN_BACKUP_TO"] = str(backups)
        node.start()
        self.wait("a backup", lambda: any(backups.rglob("*.snapshot")))
        node.stop()
        del node.environment["QUOIN_BACKUP_TO"]
        node.start()

    def catch_up(self) -> None:
        """A follower that is full itself falls behind the start of the leader's log."""
        node = self.follower()
        node.stop()
        for name in "third", "fourth":
            self.delete("noisy/")
            size = self.fill(name)
        leader = self.cluster.leader_node().number
        # A large snapshot outlasts the request, but earlier ones have cut the log by then.
        with contextlib.suppress(OSError):
            self.cluster.send(leader, "POST", "/v1/snapshot?timeout_ms=60000")
        node.start()
        self.await_data(size)
        if "the leader's snapshot" not in node.output():
            raise RuntimeError("the follower caught up without a snapshot")


def main() -> None:
    parser = argparse.ArgumentParser()
    for name in "programs", "clients", "data":
        parser.add_argument(f"--{name}", type=Path, required=True)
    parser.add_argument("--limit", type=int, default=512)
    options = parser.parse_args()
    network.isolate()
    # The cgroups would outlive this process.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    limit = options.limit << 20
    with contextlib.ExitStack() as stack:
        cgroups = []
        for number in 1, 2, 3:
            cgroups.append(Cgroup(f"quoin-trial-{os.getpid()}-{number}", limit))
            stack.callback(cgroups[-1].path.rmdir)
        cluster = SharedCluster(
            options.programs, options.clients, options.data, {}, lambda n: cgroups[n - 1].prefix
        )
        stack.enter_context(cluster)
        try:
            Trial(cluster, cgroups, limit).run()
        except Exception:
            for node in cluster.nodes:
                print(f"node {node.number}:", *node.output().splitlines()[-25:], sep="\n")
            raise
    print(f"no node was killed at its limit of {options.limit} MiB")


if __name__ == "__main__":
    main()
