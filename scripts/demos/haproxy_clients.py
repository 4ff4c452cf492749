"""The clients of scripts/demos/haproxy: `haproxy_clients.py ADDRESS PORT`, in the clients' network.

They send 1,000 requests a second, each on a new connection and whatever became of those before.
When their input ends they print what they counted, as JSON.
"""

import asyncio
import json
import socket
import sys
import time
from dataclasses import asdict, dataclass

RATE = 1000
# In seconds: how long an answer is waited for, and how long before the second try.
PATIENCE = 0.25
PAUSE = 0.05


@dataclass
class Count:
    """What became of the requests."""

    asked: int = 0
    failed: int = 0
    failed_twice: int = 0
    silence_ms: int = 0


class Clients:
    """Asks one address."""

    def __init__(self, address: str, port: int) -> None:
        self.place = (address, port)
        self.count = Count()
        self.served = time.monotonic()

    async def is_served(self) -> bool:
        """One try."""
        loop = asyncio.get_running_loop()
        with socket.socket() as line:
            line.setblocking(False)
            try:
                async with asyncio.timeout(PATIENCE):
                    await loop.sock_connect(line, self.place)
                    await loop.sock_sendall(line, b"GET / HTTP/1.0\r\n\r\n")
                    answer = await loop.sock_recv(line, 1024)
            except OSError:
                return False
        return answer[9:12] == b"200"

    async def request(self) -> None:
        """One request, which is tried once more if it fails."""
        if not await self.is_served():
            self.count.failed += 1
            await asyncio.sleep(PAUSE)
            if not await self.is_served():
                self.count.failed_twice += 1
                return
        before, self.served = self.served, time.monotonic()
        self.count.silence_ms = max(self.count.silence_ms, round((self.served - before) * 1000))

    async def run(self) -> None:
        """Until the input ends."""
        ending = asyncio.create_task(asyncio.to_thread(sys.stdin.read))
        print("begun", flush=True)
        began = self.served = time.monotonic()
        async with asyncio.TaskGroup() as requests:
            while not ending.done():
                while self.count.asked < (time.monotonic() - began) * RATE:
                    self.count.asked += 1
                    requests.create_task(self.request())
                await asyncio.sleep(1 / RATE)
        print(json.dumps(asdict(self.count)))


if __name__ == "__main__":
    asyncio.run(Clients(sys.argv[1], int(sys.argv[2])).run())
