"""Backends and clients for the balancer drill; each runs in a machine's network namespace.

usage: echo_traffic.py serve PORT... | echo_traffic.py connect HOST PORT COUNT SOURCE...

The client keeps its connections busy. For each line on standard input it prints, as JSON, how many
of them then complete an exchange, by backend.
"""

import asyncio
import collections
import contextlib
import json
import random
import sys


async def _echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    port = writer.get_extra_info("sockname")[1]
    with contextlib.suppress(OSError):
        while await reader.readline():
            writer.write(f"{port}\n".encode())
    writer.close()


async def _serve(ports: list[str]) -> None:
    servers = [await asyncio.start_server(_echo, "0.0.0.0", int(p), backlog=2000) for p in ports]
    await servers[0].serve_forever()


async def _connect(host: str, port: int, count: int, sources: list[str]) -> None:
    exchanges: dict[int, list[str]] = collections.defaultdict(list)

    async def talk(number: int, stream: tuple[asyncio.StreamReader, asyncio.StreamWriter]) -> None:
        with contextlib.suppress(OSError):
            while True:
                stream[1].write(b"\n")
                if not (line := await stream[0].readline()):
                    return
                exchanges[number].append(line.decode().strip())
                await asyncio.sleep(random.uniform(0.2, 0.6))

    tasks = []
    for number in range(count):
        local = (sources[number % len(sources)], 0)
        stream = await asyncio.open_connection(host, port, local_addr=local)
        tasks.append(asyncio.create_task(talk(number, stream)))
    while await asyncio.to_thread(sys.stdin.readline):
        exchanges.clear()
        for _ in range(60):
            await asyncio.sleep(0.25)
            if all(task.done() or len(exchanges[n]) > 1 for n, task in enumerate(tasks)):
                break
        alive = collections.Counter(seen[-1] for seen in exchanges.values() if len(seen) > 1)
        print(json.dumps(alive), flush=True)


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        asyncio.run(_serve(sys.argv[2:]))
    else:
        asyncio.run(_connect(sys.argv[2], int(sys.argv[3]), int(sys.argv[4]), sys.argv[5:]))
