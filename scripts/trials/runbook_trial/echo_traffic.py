"""Backends and clients for the balancer drills; each runs in a machine's network namespace.

usage: echo_traffic.py serve PORT... | echo_traffic.py connect|send HOST PORT COUNT SOURCE...

The client keeps its TCP connections (connect) or UDP flows (send) busy. For each line on standard
input it prints, as JSON, how many of them then complete an exchange, by backend.
"""

import asyncio
import collections
import contextlib
import json
import random
import socket
import sys
from collections.abc import Awaitable, Callable

# Returns the backend's port; nothing if the request was lost. Raises OSError once it is broken.
Exchange = Callable[[], Awaitable[bytes]]


async def _echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    port = writer.get_extra_info("sockname")[1]
    with contextlib.suppress(OSError):
        while await reader.readline():
            writer.write(f"{port}\n".encode())
    writer.close()


async def _serve(port: int) -> None:
    loop = asyncio.get_running_loop()
    datagrams = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    datagrams.bind(("::", port))
    async with await asyncio.start_server(_echo, None, port, backlog=2000):
        while True:
            sender = (await loop.sock_recvfrom(datagrams, 16))[1]
            await loop.sock_sendto(datagrams, b"%d" % port, sender)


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


async def _main(mode: str, *words: str) -> None:
    if mode == "serve":
        await asyncio.gather(*(_serve(int(port)) for port in words))
        return
    host, port, count, *sources = words
    open_flow = {"connect": _open_tcp, "send": _open_udp}[mode]
    await _keep_busy(
        [await open_flow(host, int(port), sources[n % len(sources)]) for n in range(int(count))]
    )


if __name__ == "__main__":
    asyncio.run(_main(*sys.argv[1:]))
