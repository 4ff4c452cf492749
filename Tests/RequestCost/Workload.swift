import Determinism
import NIOCore

/// Generates puts and gets with 256-byte values on a small set of existing keys, and larger writes.
struct Workload {
  /// A request type and concurrency whose cost is measured.
  enum RequestPattern: String, CaseIterable {
    /// One request at a time, so each bears the full cost of a loop iteration, log record and
    /// frame.
    case put, get
    /// One request on each of 64 connections in the same iteration, which measures the batched
    /// cost.
    case put64 = "put-64"
    case get64 = "get-64"
    /// The same puts once every key is under one of 1,000 quotas. Gets never look at quotas.
    case putUnderQuota = "quota"
    case putUnderQuota64 = "quota-64"
    /// `GuardedPuts`, 64 at a time on one connection.
    case guardedPut64 = "10k-64"

    var isPut: Bool { self != .get && self != .get64 }
    var hasQuotas: Bool { self == .putUnderQuota || self == .putUnderQuota64 }
    var isPlain: Bool { !hasQuotas && self != .guardedPut64 }
    var concurrency: Int { rawValue.hasSuffix("-64") ? 64 : 1 }
  }

  /// A part of the run that is profiled separately.
  struct Phase {
    let load: RequestPattern
    let requests: Int
  }

  /// The measured phases: each pattern once with `base` requests and once with twice as many. Large
  /// writes have fewer, because valgrind copies memory a byte at a time.
  static let phases = RequestPattern.allCases.flatMap { load in
    let requests = load == .guardedPut64 ? base / 4 : base
    return [Phase(load: load, requests: requests), Phase(load: load, requests: 2 * requests)]
  }
  /// Must be a multiple of 64. From 500 requests on, the per-request count is stable to 0.1 %.
  static let base = 512

  private static let keys = 10_000
  private var random = SeededRandom(seed: 5)

  /// Preloads the keys, warms up and runs all phases.
  static func run() throws {
    let cluster = try InMemoryCluster(connections: 64)
    var workload = Workload()
    for request in workload.preloadRequests() { try cluster.send([request]) }
    // Warm up, so that one-time initialization is not measured.
    for load in RequestPattern.allCases where load.isPlain {
      try workload.send(Phase(load: load, requests: base), cluster, counted: false)
    }
    for phase in phases where phase.load.isPlain {
      try workload.send(phase, cluster, counted: true)
    }
    for request in quotaRequests() { try cluster.send([request]) }
    for phase in phases where phase.load.hasQuotas {
      try workload.send(phase, cluster, counted: true)
    }
    var puts = try GuardedPuts(cluster)
    let warmUp = (0..<64).map { _ in puts.makeRequest() }
    try puts.send(warmUp[...])
    for phase in phases where phase.load == .guardedPut64 {
      let requests = (0..<phase.requests).map { _ in puts.makeRequest() }
      try send(requests, of: phase, counted: true, by: puts.send)
    }
  }

  /// One quota for every ten keys.
  private static func quotaRequests() -> [ByteBuffer] {
    stride(from: 0, to: keys, by: 10).map { first in
      let query = "prefix=\(key(first).dropLast())&size=1000000&keys=100000"
      return ByteBuffer(string: "PUT /v1/quotas?\(query) HTTP/1.1\r\nHost: 127.0.0.1:7101\r\n\r\n")
    }
  }

  private mutating func send(_ phase: Phase, _ cluster: InMemoryCluster, counted: Bool) throws {
    let requests = (0..<phase.requests).map { _ in request(phase.load) }
    try Self.send(requests, of: phase, counted: counted, by: cluster.send)
  }

  private static func send(
    _ requests: [ByteBuffer], of phase: Phase, counted: Bool,
    by send: (ArraySlice<ByteBuffer>) throws -> Void
  ) throws {
    if counted { ProfilePhaseMarker.mark() }
    for start in stride(from: 0, to: requests.count, by: phase.load.concurrency) {
      try send(requests[start..<start + phase.load.concurrency])
    }
    if counted { ProfilePhaseMarker.mark() }
  }

  private mutating func request(_ load: RequestPattern) -> ByteBuffer {
    let key = Self.key(Int(random.below(UInt64(Self.keys))))
    let head = "/v1/kv/\(key) HTTP/1.1\r\nHost: 127.0.0.1:7101\r\n"
    return load.isPut
      ? ByteBuffer(string: "PUT \(head)Content-Length: 256\r\n\r\n\(Self.value)")
      : ByteBuffer(string: "GET \(head)\r\n")
  }

  /// Transactions that put every key once.
  private func preloadRequests() -> [ByteBuffer] {
    stride(from: 0, to: Self.keys, by: 100).map { first in
      let puts = (first..<first + 100).map {
        #"{"put":{"key":"\#(Self.key($0))","value":"\#(Self.value)"}}"#
      }
      let body = #"{"success":[\#(puts.joined(separator: ","))]}"#
      return ByteBuffer(
        string: "POST /v1/txn HTTP/1.1\r\nHost: 127.0.0.1:7101\r\n"
          + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
    }
  }

  private static func key(_ number: Int) -> String {
    let digits = String(number)
    return "key" + String(repeating: "0", count: 10 - digits.count) + digits
  }

  private static let value = String(repeating: "abcdefgh", count: 32)
}
