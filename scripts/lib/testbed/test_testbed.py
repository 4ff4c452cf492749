"""Tests with the binaries in QUOIN_BIN, in a private network. They need root.

PYTHONPATH=scripts/lib QUOIN_BIN=.build/release python3 -B -m unittest testbed.test_testbed
"""

import os
import select
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from testbed import network
from testbed.cluster import QuoinCluster, own_session
from testbed.skips import report_skip
from testbed.transcript import Example, ExampleFailed

_PROGRAMS = Path(os.environ["QUOIN_BIN"]).resolve()


def setUpModule() -> None:
    try:
        network.isolate()
    except OSError as error:
        report_skip(f"the testbed's tests: {error}")
        raise unittest.SkipTest(str(error)) from error


class TranscriptTests(unittest.TestCase):
    def run_example(self, command: str, shown: str, printed: str, status: int = 0) -> None:
        example = Example(Path("page"), "", "", command, 0, shown.split("\n"))
        example.run(lambda _: (status, printed))

    def test_numbers_that_vary_may_differ(self) -> None:
        self.run_example("put", "revision 2 in 5 ms", "revision 30 in 1.5 s")
        self.run_example("get  # exits with 3", "kvctl: not…", "kvctl: not found", status=3)

    def test_wrong_output_and_wrong_statuses_fail(self) -> None:
        for command, shown, printed, status in (
            ("upgrade", "at level 6", "at level 5", 0),
            ("wait", "3 of 3 voters", "2 of 3 voters", 0),
            ("restore", "delete shop/2", "delete shop/1", 0),
            ("list", "n1 ok\nn2 ok", "n1 ok\nn2 down", 0),
            ("join", "kvctl: warning", "kvctl: warning", 1),
            ("get  # exits with 3", "kvctl: not found", "kvctl: not found", 0),
        ):
            with self.subTest(command), self.assertRaises(ExampleFailed):
                self.run_example(command, shown, printed, status)


class ClusterTests(unittest.TestCase):
    def test_a_secure_cluster_fails_over_and_restarts_a_node(self) -> None:
        with QuoinCluster(_PROGRAMS, tls=True) as cluster:
            cluster.enable_authentication()
            self.assertFalse(cluster.add_empty_node().is_running or cluster.status(4))
            former = cluster.leader_node()
            cluster.send(former.number, "PUT", "/v1/kv/color", "blue")
            cluster.kill(former.number)
            self.assertIsNot(cluster.leader_node(), former)
            cluster.start_nodes(former)
            self.assertEqual(cluster.call(former.number, "GET", "/v1/kv/color")["value"], "blue")
            cluster.root_password = None
            with self.assertRaisesRegex(OSError, "401"):
                cluster.call(former.number, "GET", "/v1/kv/color")
        self.assertFalse(cluster.directory.exists() or any(n.is_running for n in cluster.nodes))

    def test_a_node_that_exits_is_reported_with_its_log(self) -> None:
        cluster = QuoinCluster(_PROGRAMS, size=1)
        cluster.nodes[0].command.append("--no-such-flag")
        with self.assertRaisesRegex(RuntimeError, "(?s)node 1 exited.*no-such-flag"), cluster:
            pass
        self.assertFalse(cluster.directory.exists())

    def test_a_port_in_use_is_rejected(self) -> None:
        with (
            socket.create_server(("127.0.0.1", 7381)),
            self.assertRaisesRegex(RuntimeError, "port 7381 is in use"),
            QuoinCluster(_PROGRAMS, size=1),
        ):
            pass

    def test_a_node_dies_with_a_parent_that_is_killed(self) -> None:
        with tempfile.TemporaryDirectory() as data:
            command = [sys.executable, "-B", "-m", "testbed.test_testbed", data]
            with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
                assert parent.stdout
                node = os.pidfd_open(int(parent.stdout.readline()))
                self.addCleanup(os.close, node)
                parent.kill()
            self.assertEqual(select.select([node], [], [], 30)[0], [node])

    def test_nodes_join_across_a_bridge(self) -> None:
        network.add_bridge("lan", "10.0.0.200")
        hosts = [network.Namespace(f"h{number}", f"10.0.0.{number}") for number in (1, 2, 3)]
        for host in hosts:
            host.create("lan")
            self.addCleanup(host.delete)
        machines = [host.address for host in hosts]
        with QuoinCluster(
            _PROGRAMS, machines=machines, prefix=lambda number: hosts[number - 1].prefix
        ) as cluster:
            self.assertEqual(len(cluster.call(3, "GET", "/v1/cluster")["nodes"]), 3)
            self.assertEqual(cluster.status(3)["node"]["pid"], cluster.nodes[2].pid)
            hosts[2].unplug()
            self.assertIsNone(cluster.status(3))


if __name__ == "__main__":
    # The parent that a test kills.
    with QuoinCluster(_PROGRAMS, Path(sys.argv[1]), 1, ports=7401, prefix=own_session) as running:
        print(running.nodes[0].pid, flush=True)
        sys.stdin.read()
