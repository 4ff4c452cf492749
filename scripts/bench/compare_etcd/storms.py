"""Thousands of clients that connect at once."""

import contextlib
import socket
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import generator
from cluster import Cluster
from generator import Figures
from measures import Setting

# Longer than Quoin's election timeout, so that an election caused by the disconnects is counted.
_AFTERMATH_SECONDS = 1
_DIAL_SECONDS = 0.01


@contextlib.contextmanager
def _steady_writer(cluster: Cluster, setting: Setting) -> Iterator[Figures]:
    """The writer is a process of its own: otherwise it queues behind the storm's goroutines."""
    figures: Figures = {}
    with generator.started(setting.generator, cluster, "steady", {}) as writer:
        generator.read_line(writer)
        yield figures
        time.sleep(_AFTERMATH_SECONDS)
        assert writer.stdin
        writer.stdin.close()
        figures.update(generator.read_figures(writer))


def storm(cluster: Cluster, setting: Setting) -> Figures:
    """All clients connect at once. Then their process is killed, which resets all at once."""
    term = cluster.settled_term()
    flags = {"connections": setting.storm_clients, "duration": f"{setting.storm_seconds}s"}
    with contextlib.ExitStack() as stack:
        with _steady_writer(cluster, setting) as connecting:
            clients = stack.enter_context(
                generator.started(setting.generator, cluster, "storm", flags)
            )
            figures = generator.read_figures(clients)
        with _steady_writer(cluster, setting) as resetting:
            stack.close()
    figures |= connecting
    figures["failed"] += resetting["failed"]
    return figures | {"reset_max": resetting["max"], "elections": cluster.settled_term() - term}


def kill_with_clients(cluster: Cluster, setting: Setting) -> Figures:
    """Kills the leader, so that all clients at the VIP reconnect to its successor."""
    flags = {"connections": setting.storm_clients // 2, "duration": f"{setting.storm_seconds}s"}
    with generator.started(setting.generator, cluster, "reconnect", flags) as clients:
        term = cluster.settled_term()
        leader = cluster.leader_node()
        generator.read_line(clients)
        if cluster.settled_term() != term:
            raise RuntimeError("the leader changed while the clients connected, before the kill")
        leader.kill()
        figures = generator.read_figures(clients)
    time.sleep(_AFTERMATH_SECONDS)
    return figures | {"elections": cluster.settled_term() - term}


def _longest_pause(address: tuple[str, int], is_over: Callable[[], bool]) -> float:
    """The longest time in which no connection succeeded, in seconds. A real client would round it
    up to the second that TCP waits before it repeats a SYN."""
    longest, last = 0.0, time.monotonic()
    while not is_over():
        with contextlib.suppress(OSError), socket.create_connection(address, _DIAL_SECONDS):
            now = time.monotonic()
            longest, last = max(longest, now - last), now
        time.sleep(_DIAL_SECONDS)
    return max(longest, time.monotonic() - last)


def handover_with_watches(cluster: Cluster, setting: Setting) -> Figures:
    """Transfers leadership while every client at the VIP has a watch."""
    flags = {"connections": setting.storm_clients, "duration": f"{setting.storm_seconds}s"}
    over = threading.Event()
    with generator.started(setting.generator, cluster, "watchers", flags) as watchers:
        generator.read_line(watchers)
        leader = cluster.leader_node().number
        with ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
            pause = pool.submit(_longest_pause, cluster.serving_address(), over.is_set)
            stack.callback(over.set)
            with _steady_writer(cluster, setting) as writes:
                cluster.ask(leader, "POST", "/v1/cluster/leader/transfer")
                figures = generator.read_figures(watchers)
    stayed = int(cluster.leader_node().number == leader)
    return figures | {"pause": pause.result() * 1000, "failed": writes["failed"], "stayed": stayed}
