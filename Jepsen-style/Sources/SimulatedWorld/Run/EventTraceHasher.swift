internal import Determinism

/// A running hash of all events in a simulation, with optional trace output.
struct EventTraceHasher {
  private(set) var hash: UInt64 = 0xcbf2_9ce4_8422_2325
  private(set) var events = 0
  private let trace: ((String) -> Void)?

  init(trace: ((String) -> Void)?) { self.trace = trace }

  var isTracing: Bool { trace != nil }

  /// Mixes a number into the hash with an order-dependent multiply and xorshift.
  mutating func mix(_ number: UInt64) {
    hash = ((hash ^ number) &* 0x9e37_79b9_7f4a_7c15)
    hash ^= hash >> 29
  }

  mutating func event(_ now: Instant, _ code: UInt64, _ nodeIndex: Int) {
    events += 1
    mix(now.nanoseconds)
    mix(code << 8 | UInt64(truncatingIfNeeded: nodeIndex))
  }

  func line(_ now: Instant, _ source: String, _ message: String) {
    guard let trace else { return }
    let micros = String(now.nanoseconds / 1000 % 1_000_000)
    let pad = String(repeating: "0", count: 6 - micros.utf8.count)
    trace("\(now.nanoseconds / 1_000_000_000).\(pad)\(micros) \(source) \(message)")
  }
}
