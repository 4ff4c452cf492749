internal import Determinism
internal import Glibc
internal import ProcessSupport

/// Writes to one address at a fixed rate, using a new connection each time. It does not wait for
/// earlier responses, so a stalled server cannot reduce the number of samples (coordinated
/// omission).
package struct WriteProber {
  /// The time between the starts of two writes, in nanoseconds.
  package static let interval: UInt64 = 5_000_000
  /// Each write times out after one second.
  package static let timeout: UInt64 = 1_000_000_000

  private let address: sockaddr_in
  private var connections: [ProbeConnection] = []
  private var nextWriteTime: UInt64
  private var number: UInt64 = 0

  /// Returns nil if `host` is not an IPv4 address.
  package init?(host: String, port: UInt16) {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    guard inet_pton(AF_INET, host, &address.sin_addr) == 1 else { return nil }
    self.address = address
    nextWriteTime = BootClock.now().nanoseconds
  }

  /// Polls for at most one interval and returns the probes that completed.
  package mutating func step() -> [WriteProbeResult] {
    var finished = begin(BootClock.now().nanoseconds)
    var pollDescriptors = connections.map(\.pollDescriptor)
    let now = BootClock.now().nanoseconds
    let wait = nextWriteTime > now ? Int32((nextWriteTime - now) / 1_000_000 + 1) : 0
    guard poll(&pollDescriptors, nfds_t(pollDescriptors.count), wait) >= 0 else { return finished }
    finished += proceed(pollDescriptors, BootClock.now().nanoseconds)
    return finished
  }

  /// Starts all writes that are due, and returns those that failed immediately.
  private mutating func begin(_ now: UInt64) -> [WriteProbeResult] {
    var finished: [WriteProbeResult] = []
    while nextWriteTime <= now {
      number += 1
      if let connection = ProbeConnection(number: number, begin: nextWriteTime, to: address) {
        connections.append(connection)
      } else {
        finished.append(
          WriteProbeResult(number: number, begin: nextWriteTime, end: now, outcome: .broken))
      }
      nextWriteTime += Self.interval
    }
    return finished
  }

  private mutating func proceed(_ pollDescriptors: [pollfd], _ now: UInt64) -> [WriteProbeResult] {
    var finished: [WriteProbeResult] = []
    var remaining: [ProbeConnection] = []
    for (var connection, pollDescriptor) in zip(connections, pollDescriptors) {
      var outcome = pollDescriptor.revents == 0 ? nil : connection.proceed()
      if outcome == nil, now >= connection.begin + Self.timeout { outcome = .silent }
      if let outcome {
        close(connection.socket)
        finished.append(
          WriteProbeResult(
            number: connection.number, begin: connection.begin, end: now, outcome: outcome)
        )
      } else {
        remaining.append(connection)
      }
    }
    connections = remaining
    return finished
  }
}
