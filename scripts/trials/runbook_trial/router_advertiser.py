"""Advertises a default router on eth0 twice a second, until standard input ends."""

import contextlib
import select
import socket
import struct
import sys

# RFC 4861, 4.2: type, hop limit and router lifetime. The kernel fills in the checksum.
_ADVERTISEMENT = struct.pack("!B3xBxH8x", 134, 64, 600)

if __name__ == "__main__":
    with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as sender:
        sender.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        while not select.select([sys.stdin], [], [], 0.5)[0]:
            # The link-local address is unusable until duplicate address detection has ended.
            with contextlib.suppress(OSError):
                sender.sendto(_ADVERTISEMENT, ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))
