"""Notices two holders of an address, and a unit on two hosts, without asking Quoin.

usage: overlap_observer.py ADDRESS OWN_ADDRESS CGROUP_PROCS CGROUP_PROCS

It runs in a client's network namespace. Every few milliseconds it broadcasts an ARP request and a
ping for the address, and reads both hosts' lists of the unit's processes from the kernel. For each
line on standard input it prints, as JSON, what it has seen since the previous line.
"""

import collections
import contextlib
import dataclasses
import json
import os
import pathlib
import select
import socket
import struct
import sys
import time

_INTERVAL = 0.003
_ARP, _IP, _EVERY_PROTOCOL = b"\x08\x06", b"\x08\x00", 3
_BROADCAST = b"\xff" * 6


@dataclasses.dataclass
class Observations:
    rounds: int = 0
    # Rounds in which somebody responded, and in which the unit ran somewhere.
    held: int = 0
    running: int = 0
    # Requests to which two hosts responded.
    double_arp: int = 0
    double_ping: int = 0
    # Rounds in which the unit ran on both hosts, and the time of the last (CLOCK_MONOTONIC).
    double_unit: int = 0
    last_double_unit: float = 0
    holder_changes: int = 0
    # Seconds between two rounds; a shorter overlap may have been missed.
    longest_pause: float = 0


def _with_checksum(data: bytes, offset: int) -> bytes:
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    return data[:offset] + struct.pack("!H", 0xFFFF - total % 0xFFFF) + data[offset + 2 :]


class _Prober:
    def __init__(self, address: str, own: str) -> None:
        self._address, self._own = socket.inet_aton(address), socket.inet_aton(own)
        self._socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        self._socket.bind(("eth0", _EVERY_PROTOCOL))
        self._socket.setblocking(False)
        self._mac: bytes = self._socket.getsockname()[4]
        self._number = 0
        # By the number of the ping, because a response may wait for address resolution.
        self._pinged: dict[int, set[bytes]] = collections.defaultdict(set)
        self._holder = b""

    def send(self) -> None:
        self._number += 1
        self._pinged.pop(self._number - 10_000, None)
        arp = struct.pack("!HHBBH", 1, 0x800, 6, 4, 1) + self._mac + self._own
        self._socket.send(_BROADCAST + self._mac + _ARP + arp + bytes(6) + self._address)
        # In a broadcast frame, it also reaches a host that only a stale ARP cache would find.
        ping = _with_checksum(struct.pack("!BBHI", 8, 0, 0, self._number), 2)
        header = struct.pack("!BBHIBBH", 0x45, 0, 20 + len(ping), 0, 64, socket.IPPROTO_ICMP, 0)
        header = _with_checksum(header + self._own + self._address, 10)
        self._socket.send(_BROADCAST + self._mac + _IP + header + ping)

    def receive(self, seen: Observations) -> None:
        responders = set()
        with contextlib.suppress(BlockingIOError):
            while frame := self._socket.recv(128):
                sender, kind, body = frame[6:12], frame[12:14], frame[14:]
                if frame[:6] != self._mac:
                    continue
                if kind == _ARP and body[7] == 2 and body[14:18] == self._address:
                    responders.add(sender)
                elif kind == _IP and body[12:16] == self._address and (body[9], body[20]) == (1, 0):
                    senders = self._pinged[int.from_bytes(body[24:28], "big")]
                    senders.add(sender)
                    seen.double_ping += len(senders) > 1
        seen.held += bool(responders)
        seen.double_arp += len(responders) > 1
        if responders and self._holder not in responders:
            seen.holder_changes += bool(self._holder)
            self._holder = responders.pop()


def _processes(path: pathlib.Path) -> set[str]:
    with contextlib.suppress(OSError):
        return set(path.read_text().split())
    return set()


def _observe(prober: _Prober, first: pathlib.Path, second: pathlib.Path) -> None:
    seen, previous = Observations(), time.monotonic()
    while True:
        prober.send()
        # A process that is there before and after the other host is read was there meanwhile.
        before, other, after = _processes(first), _processes(second), _processes(first)
        now = time.monotonic()
        seen.rounds += 1
        seen.running += bool(before or other)
        if other and before & after:
            seen.double_unit += 1
            seen.last_double_unit = now
        seen.longest_pause, previous = max(seen.longest_pause, now - previous), now
        is_asked = select.select([sys.stdin], [], [], _INTERVAL)[0]
        prober.receive(seen)
        if is_asked:
            if not sys.stdin.readline():
                return
            print(json.dumps(dataclasses.asdict(seen)), flush=True)
            seen = Observations()


if __name__ == "__main__":
    # Booting machines must not keep it from looking.
    os.nice(-20)
    _observe(_Prober(sys.argv[1], sys.argv[2]), *map(pathlib.Path, sys.argv[3:5]))
