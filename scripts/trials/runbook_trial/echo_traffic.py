"""Backends and clients for the balancer drills; each runs in a machine's network namespace.

usage: echo_traffic.py serve PORT[=NAME]...
       echo_traffic.py connect|send|idle HOST PORT COUNT SOURCE...

The client keeps its TCP connections (connect) or UDP flows (send) busy, or its TCP connections
silent (idle). For each line on standard input it prints, as JSON, how many of them then complete
an exchange, by the backend's name or port. It never reconnects.
"""

import asyncio
import collections
import contextlib
import functools
import json
import random
import resource
import socket
import sys
from collections.abc import Awaitable, Callable

# Returns the backend's name; nothing if the request was lost. Raises OSError once it is broken.
Exchange = Callable[[], Awaitable[bytes]]


async def _echo(name: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError):
        while await reader.readline():
            writer.write(f"{name}\n".encode())
    writer.close()


async def _serve(argument: str) -> None:
    port, name = int(argument.partition("=")[0]), argument.rpartition("=")[2]
    loop = asyncio.get_running_loop()
    datagrams = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    datagrams.bind(("::", port))
    async with await asyncio.start_server(functools.partial(_echo, name), None, port, backlog=2000):
        while True:
            sender = (await loop.sock_recvfrom(datagrams, 16))[1]
            await loop.sock_sendto(datagrams, name.encode(), sender)


async def _open_tcp(host: str, port: int, source: str) -> Exchange:
    reader, writer = await asyncio.open_connection(host, port, local_addr=(source, 0))

    async def exchange() -> bytes:
        writer.write(b"\n")
        if not (line := await reader.readline()):
            raise ConnectionResetError
        return line

    return exchange


async def _open_udp(host: str, port: int, source: str) -> Exchange:
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    flow = socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    flow.bind((source, 0))
    flow.connect((host, port))

    async def exchange() -> bytes:
        flow.send(b"\n")
        with contextlib.suppress(TimeoutError):
            return await asyncio.wait_for(asyncio.get_running_loop().sock_recv(flow, 16), 1)
        return b""

    return exchange


async def _keep_busy(flows: list[Exchange]) -> None:
    exchanges: dict[int, list[str]] = collections.defaultdict(list)

    async def talk(number: int, exchange: Exchange) -> None:
        with contextlib.suppress(OSError):
            while True:
                if backend := await exchange():
                    exchanges[number].append(backend.decode().strip())
                await asyncio.sleep(random.uniform(0.2, 0.6))

    tasks = [asyncio.create_task(talk(*flow)) for flow in enumerate(flows)]
    while await asyncio.to_thread(sys.stdin.readline):
        exchanges.clear()
        for _ in range(60):
            await asyncio.sleep(0.25)
            if all(task.done() or len(exchanges[n]) > 1 for n, task in enumerate(tasks)):
                break
        alive = collections.Counter(seen[-1] for seen in exchanges.values() if len(seen) > 1)
        print(json.dumps(alive), flush=True)


async def _keep_idle(flows: list[Exchange]) -> None:
    while await asyncio.to_thread(sys.stdin.readline):
        tasks = {asyncio.ensure_future(exchange()): exchange for exchange in flows}
        done, _ = await asyncio.wait(tasks, timeout=30)
        alive = [task for task in done if not task.exception()]
        flows = [tasks[task] for task in alive]
        names = (task.result().decode().strip() for task in alive)
        print(json.dumps(collections.Counter(names)), flush=True)


async def _main(mode: str, *words: str) -> None:
    if mode == "serve":
        await asyncio.gather(*(_serve(port) for port in words))
        return
    host, port, count, *sources = words
    open_flow = {"connect": _open_tcp, "idle": _open_tcp, "send": _open_udp}[mode]
    await (_keep_idle if mode == "idle" else _keep_busy)(
        [await open_flow(host, int(port), sources[n % len(sources)]) for n in range(int(count))]
    )


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (16384, 16384))
    asyncio.run(_main(*sys.argv[1:]))
