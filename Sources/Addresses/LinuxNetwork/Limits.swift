import Determinism

enum Limits {
  /// Maximum bytes read from a file in /proc or /run. The largest, /proc/net/netlink, has about 90
  /// bytes per socket.
  static let maxHostFileBytes = 8 << 20
  /// The bytes reserved for a netlink request, so that most need a single allocation.
  static let typicalMessage = 256
  /// The size at which an nf_tables batch is committed and another begun. A batch must fit in the
  /// send buffer of 208 KiB, which a process in a user namespace cannot enlarge at will.
  static let batchBytes = 128 << 10
  /// Set elements per message. Each takes up to 96 bytes of an attribute's 64 KiB.
  static let elementsPerMessage = 512
  /// Datagrams of about 150 tracked flows examined per call, which then takes a few milliseconds.
  static let flowDatagramsPerCall = 8
  /// Unknown connections per set whose FIN or RST awaits a scan. Anyone can send such packets.
  static let closingFlows = 16_384
  /// How long such a connection stays in its set. The kernel tracks a reset connection for longer,
  /// 10 s, so each is resumed only once.
  static let closingFlowMilliseconds: UInt64 = 8000
  /// How long a resumed connection waits for the retransmission of its FIN.
  static let resumedFlowSeconds: UInt32 = 15
  /// How long a restored flow waits for its first packet. It may have closed since it was copied,
  /// so the kernel's five days are too long; TCP keepalives begin after two hours.
  static let restoredTCPSeconds: UInt32 = 3 * 3600
  /// The pauses before each probe of a restored flow. The first lets the announcements arrive. An
  /// end in TIME_WAIT responds with a reset only after its peer's reset, or after a minute.
  static let flowProbeDelays: [TimeSpan] = [.seconds(1), .seconds(1), .seconds(65)]
  /// The most batches of `flowChangesPerStep` flows that await a probe: 4 × `flowOverrides` flows.
  static let flowProbeBatches = 2048
  /// Batches sent per scan, so that probes do not delay the next copy.
  static let flowProbeStepsPerPass = 16
  /// The kernel's default for a UDP stream.
  static let restoredUDPSeconds: UInt32 = 120
  /// The most flows that a host copies to standbys. Restoring them delays a takeover.
  static let flowOverrides = 65_536
  /// Tracked flows created or deleted, and load balancers whose counters are read, in one step of
  /// a scan. Either takes a few milliseconds.
  static let flowChangesPerStep = 128
  static let balancersMeasuredPerStep = 8
  /// Attempts of `vipguard --clean` to finish deleting tracked flows, enough for millions.
  static let cleanAttempts = 4096
  /// Listings from which a guard must be absent to count as dead. A listing in /proc can skip a
  /// socket when another one closes between two reads.
  static let livenessListings = 3
  /// Address ranges per socket filter, and multicast groups per socket. Both count against
  /// net.core.optmem_max, which is 20 KiB before Linux 6.8.
  static let filterRanges = 64
  static let groupsPerSocket = 128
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
  /// 22 eight-byte options; in practice the link-layer address is the first option.
  static let frame = 256
  static let heartbeatFrame = 1514
  /// Maximum number of ARP or NDP frames processed per read, so that a flood cannot delay lease
  /// renewals. 64 frames take less than a millisecond.
  static let maxFramesPerRead = 64
  /// The maximum number of netlink event datagrams processed in one batch. The socket buffer (208
  /// KiB) holds only a few hundred, so one batch empties the buffer even while more events arrive.
  static let maxEventsPerRead = 1024
  /// Maximum number of TCP connections listed per call. The VIP holder sends the list to its
  /// followers; 65,536 IPv4 connections take 768 KiB.
  static let maxFlows = 65_536
  /// The longest time for which one lease renewal lets traffic pass the nftables fence. Leases are
  /// shorter than a minute, so a later deadline means that the caller used the wrong clock.
  static let maxOpenDuration = TimeSpan.seconds(60)
  /// The number of recent netlink call latencies kept, enough to compute a 99.9th percentile.
  static let latencySamples = 1000
  /// The maximum time deducted from a lease to allow for netlink call latency, which is normally
  /// about 0.1 ms. Without this cap, a stall could inflate the deduction for up to 1,000 calls.
  /// With an 80 ms election timeout, the deduction could then exceed the whole lease.
  /// `GuardRuleset.open` separately detects calls that are slower than the cap.
  static let maxCallAllowance = TimeSpan.milliseconds(20)
  /// The least time deducted for netlink call latency, so that a first call need not be repeated.
  static let minCallAllowance = TimeSpan.milliseconds(1)
  /// Maximum attempts to open the fence. An attempt that took too long is retried with a fresh
  /// clock reading; after three, the host is considered too slow to enforce the deadline.
  static let openAttempts = 3

  /// The number of evenly spaced timeouts from which a renewal by packet chooses. Rounding down to
  /// one shortens the lease by at most one step.
  static let renewalSteps: UInt64 = 32

  /// Some kernels round a timeout of less than a jiffy to zero, which selects the set's default.
  static let longestJiffy = TimeSpan.milliseconds(10)

  /// The size of a lease's set. Expired keys count until they are collected, once a second.
  static let renewalKeys = 4096

  /// How often, and at what interval, a renewal's receipt is looked up.
  static let receiptAttempts = 4
  static let receiptMicroseconds: UInt32 = 100

  /// After this many unconfirmed renewals in a row, transactions are used for a while.
  static let renewalFailures = 3
  static let renewalPause = TimeSpan.seconds(60)

  /// Connections per set that rules record for a scan or for a retransmission, and for how long.
  static let retriedFlows = 1024
  static let retriedFlowMilliseconds: UInt64 = 3000

  /// The source ports chosen for a probe of a load balancer, in case some are in use.
  static let probePorts = 4

  /// The pause before a sample load balancer that has failed is tried again.
  static let sampleRetryPause = TimeSpan.seconds(10)
}
