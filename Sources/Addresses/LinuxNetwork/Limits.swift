import Determinism

enum Limits {
  /// Maximum bytes read from a file in /proc or /run. The largest such file, /proc/self/status, is
  /// about 1.5 KiB.
  static let hostFile = 8 << 10
  /// Maximum size of a received netlink datagram. The kernel sends at most 32 KiB at once
  /// (netlink_dump()).
  static let datagram = 32 << 10
  /// Maximum attempts at a netlink dump, which is restarted if the data changes meanwhile. A dump
  /// takes microseconds, so three interruptions in a row indicate a problem.
  static let dumpAttempts = 3
  /// The maximum address lifetime, in seconds.
  static let maxLifetime: UInt32 = 60
  /// Maximum number of polls for the local route of a newly added address. The route normally
  /// appears within milliseconds, and the total wait of 100 ms is below client timeouts.
  static let routePollAttempts = 200
  static let routePollMicroseconds: UInt32 = 500
  /// Maximum bytes captured per Ethernet frame. ARP needs 42. NDP needs 78, which leaves room for
  /// 54 eight-byte options; in practice the link-layer address is the first option.
  static let frame = 512
  /// Maximum number of ARP or NDP frames processed per read, so that a flood cannot delay lease
  /// renewals. 64 frames take less than a millisecond.
  static let maxFramesPerRead = 64
  /// The maximum number of netlink event datagrams processed in one batch. The socket buffer (208
  /// KiB) holds only a few hundred, so one batch empties the buffer even while more events arrive.
  static let maxEventsPerRead = 1024
  /// Maximum number of TCP connections listed per call. The VIP holder sends the list to its
  /// followers; 65,536 IPv4 connections take 768 KiB.
  static let maxFlows = 65_536
  /// Maximum number of interfaces per nftables chain (the kernel's NFT_NETDEVHOOK_MAX).
  static let maxInterfaces = 256
  /// The longest time for which one lease renewal lets traffic pass the nftables fence. Leases are
  /// shorter than a minute, so a later deadline means that the caller used the wrong clock.
  static let maxOpenDuration = TimeSpan.seconds(60)
  /// The number of recent netlink call latencies kept, enough to compute a 99.9th percentile.
  static let latencySamples = 1000
  /// The maximum time deducted from a lease to allow for netlink call latency, which is normally
  /// about 0.1 ms. Without this cap, a stall could inflate the deduction for up to 1,000 calls.
  /// With an 80 ms election timeout, the deduction could then exceed the whole lease.
  /// `AddressFence.open(until:)` separately detects calls that are slower than the cap.
  static let maxCallAllowance = TimeSpan.milliseconds(20)
  /// The number of netlink calls that `AddressFence.install` makes to get an initial latency
  /// estimate. They take about 2 ms in total.
  static let calibrationCalls = 16
  /// Maximum attempts to open the fence. An attempt that took too long is retried with a fresh
  /// clock reading; after three, the host is considered too slow to enforce the deadline.
  static let openAttempts = 3
}
