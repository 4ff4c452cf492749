import Determinism

enum Limits {
  /// Bytes read of a file of /proc or /run: /proc/self/status, the longest, has about 1.5 KiB.
  static let hostFile = 8 << 10
  /// Bytes of one netlink datagram: the kernel fills at most 32 KiB at once (netlink_dump()).
  static let datagram = 32 << 10
  /// A list that changes while it is read is read again; three changes in a row, each within some
  /// microseconds, mean that something is wrong.
  static let dumpAttempts = 3
  /// The maximum address lifetime, in seconds.
  static let maxLifetime: UInt32 = 60
  /// Polls for the route of a newly added address. The kernel's work queue needs some milliseconds,
  /// and the total of 100 ms is below client timeouts.
  static let routePollAttempts = 200
  static let routePollMicroseconds: UInt32 = 500
  /// Bytes captured per frame. ARP needs 42. An NDP message needs 78 plus options, of which 54 fit;
  /// the target's link-layer address comes first in practice.
  static let frame = 512
  /// Keeps a frame flood from delaying lease handling: 64 frames take less than a millisecond.
  static let maxFramesPerRead = 64
  /// The kernel buffers at most 208 KiB, a few hundred netlink datagrams, so one read drains them
  /// even if as many arrive meanwhile.
  static let maxEventsPerRead = 1024
  /// Connections listed in one call. The holder shares them with its followers; 65,536 flows of
  /// IPv4 are 768 KiB.
  static let maxFlows = 65_536
  /// The kernel's NFT_NETDEVHOOK_MAX: interfaces per chain.
  static let maxInterfaces = 256
  /// A jiffy is at most 10 ms (HZ 100) and leases are below a minute; a caller that asks for more
  /// has mistaken its clock.
  static let maxOpenDuration = TimeSpan.seconds(60)
  /// Enough samples for a 99.9th percentile.
  static let latencySamples = 1000
  /// A call takes about 0.1 ms. The cap keeps one host stall from consuming the short leases of an
  /// 80 ms election timeout for the next 1,000 calls. Late calls are detected separately.
  static let maxCallAllowance = TimeSpan.milliseconds(20)
  /// Calls made to measure latency before the fence first opens; about 2 ms in total.
  static let calibrationCalls = 16
  /// A late renewal is retried with a fresh clock reading. After three, the host is too slow to
  /// guarantee the deadline.
  static let openAttempts = 3
}
