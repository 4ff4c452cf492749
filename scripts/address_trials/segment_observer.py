"""Sees who holds an address without asking Quoin.

It sends numbered pings in Ethernet broadcasts, so every host that has the address answers, whatever
any ARP cache says. Two answers to one ping are two holders.
"""

import socket
import struct
import threading
import time
from dataclasses import dataclass
from itertools import pairwise

from lab_sockets import network_of

OWN_HARDWARE = bytes.fromhex("02000a4d00fa")
OWN_ADDRESS = socket.inet_aton("10.77.0.250")
IPV4 = 0x0800
# After the headers of Ethernet, IP and ICMP: the number of the sweep, and when it was sent.
STAMP = struct.Struct("!Qd")
STAMP_AT = 42


def with_checksum(header: bytes, at: int) -> bytes:
    """RFC 1071."""
    checksum = -int.from_bytes(header, "big") % 0xFFFF
    return header[:at] + checksum.to_bytes(2, "big") + header[at + 2 :]


def envelope(address: str) -> bytes:
    """What stands before each ping of that address."""
    packet = struct.pack("!BxH4xBB2x", 0x45, 28 + STAMP.size, 64, socket.IPPROTO_ICMP)
    packet = with_checksum(packet + OWN_ADDRESS + socket.inet_aton(address), 10)
    return b"\xff" * 6 + OWN_HARDWARE + IPV4.to_bytes(2, "big") + packet


@dataclass
class Stay:
    """One host has answered every ping from `first` to `last`."""

    host: int
    first: float
    last: float
    sweep: int


class Observer:
    """Asks for all watched addresses, once in a period, on a thread of its own."""

    def __init__(self) -> None:
        with network_of("ob"):
            self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
            self.socket.bind(("eth0", IPV4))
        self.period = 0.005
        self.envelopes: list[bytes] = []
        self.stays: dict[str, list[Stay]] = {}
        self.doubles: dict[str, str] = {}
        self.answers = 0
        self.sweep = 0
        self.is_over = False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def watch(self, addresses: list[str]) -> None:
        """From now on these, and no others."""
        self.envelopes = [envelope(address) for address in addresses]

    def holder(self, address: str) -> int:
        """The host that answers now; 0 when none does."""
        stays = self.stays.get(address)
        return stays[-1].host if stays and stays[-1].sweep >= self.sweep - 2 else 0

    def silence(self, address: str, since: float) -> float:
        """For how long it went unanswered since then, counted from answer to answer."""
        pairs = pairwise(list(self.stays[address]))
        return sum(new.first - old.last for old, new in pairs if new.first > since)

    def arrival(self, address: str) -> float:
        """Since when its holder answers."""
        return self.stays[address][-1].first

    def run(self) -> None:
        """Goes on until `stop`."""
        while not self.is_over:
            began = time.monotonic()
            self.sweep += 1
            for front in self.envelopes:
                ping = b"\x08" + bytes(7) + STAMP.pack(self.sweep, time.monotonic())
                self.socket.send(front + with_checksum(ping, 2))
            self.listen()
            time.sleep(max(0, began + self.period - time.monotonic()))

    def listen(self) -> None:
        """Reads the answers that have come."""
        while True:
            try:
                frame = self.socket.recv(128, socket.MSG_DONTWAIT)
            except BlockingIOError:
                return
            is_ping = len(frame) == STAMP_AT + STAMP.size and frame[23] == socket.IPPROTO_ICMP
            if is_ping and frame[34] == 0:
                # A host's hardware address ends in its number.
                host = frame[11] & 0xF
                self.note(socket.inet_ntoa(frame[26:30]), host, *STAMP.unpack(frame[STAMP_AT:]))

    def note(self, address: str, host: int, sweep: int, sent: float) -> None:
        """Takes one answer."""
        self.answers += 1
        stays = self.stays.setdefault(address, [])
        if stays and sweep <= stays[-1].sweep:
            for stay in stays:
                if stay.host != host and stay.first <= sent <= stay.last:
                    self.doubles[address] = f"nodes {stay.host} and {host} both held {address}"
        elif stays and (stays[-1].host, stays[-1].sweep) == (host, sweep - 1):
            stays[-1].last, stays[-1].sweep = sent, sweep
        else:
            stays.append(Stay(host, sent, sent, sweep))

    def stop(self) -> None:
        """Ends the thread."""
        self.is_over = True
        self.thread.join()
        self.socket.close()
