"""Runs the load generator in load/, which uses etcd's Go client."""

import contextlib
import json
import pathlib
import subprocess
from collections.abc import Iterator, Sequence

import accounts
from clients import LoadFailed
from cluster import Cluster

Figures = dict[str, float]
Process = subprocess.Popen[str]


@contextlib.contextmanager
def started(
    program: pathlib.Path, cluster: Cluster, workload: str, flags: dict[str, object],
    nodes: Sequence[int] = (), user: str = accounts.USER,
) -> Iterator[Process]:  # fmt: skip
    """The running generator, connected to `nodes` or else to the leader. Its errors go to our
    standard error."""
    addresses = [("127.0.0.1", cluster.client_port(number)) for number in nodes]
    urls = [cluster.url(*address) for address in addresses or [cluster.serving_address()]]
    flags = {"endpoints": ",".join(urls), **flags}
    if cluster.ca_file:
        flags |= {"cacert": cluster.ca_file, "token": cluster.tokens[user]}
    command = [str(program), *(f"-{name}={value}" for name, value in flags.items()), workload]
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def read_line(process: Process) -> str:
    line = process.stdout.readline() if process.stdout else ""
    if not line:
        raise LoadFailed(f"the load generator exited with status {process.wait()}")
    return line


def read_figures(process: Process) -> Figures:
    return json.loads(read_line(process))


def run(
    program: pathlib.Path, cluster: Cluster, workload: str, flags: dict[str, object],
    user: str = accounts.USER, nodes: Sequence[int] = (),
) -> Figures:  # fmt: skip
    with started(program, cluster, workload, flags, nodes, user) as process:
        return read_figures(process)
