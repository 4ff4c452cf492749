package import ClientProtocol
internal import ClientServices
internal import NIOCore
internal import Synchronization

/// What clients compete for on a node. The raw value is the name in messages and metrics.
package enum ClientResource: String, CaseIterable, Sendable {
  case connections, streams, requests, watches
  case requestBytes = "request_bytes"
  case responseBytes = "response_bytes"
}

/// What one user holds on this node, over all protocols and I/O threads. A client that has not
/// authenticated is counted under its IP address.
package final class ClientAccount: Sendable {
  package let id: ClientUsage.ID
  let requestCount = Atomic<UInt64>(0)
  let rejectionCount = Atomic<UInt64>(0)
  /// The resource that was last denied, since `ClientAccounts.takeDeniedResources` was called.
  let denied = Mutex<ClientResource?>(nil)
  /// The counts of requests and rejections when the last two periods began.
  let periodStarts = Mutex<(previous: SIMD2<UInt64>, current: SIMD2<UInt64>)>((.zero, .zero))
  let nextLogLine = Mutex(NIODeadline.distantPast)
  private let watchBudget: FairBudget
  private let connections = Atomic(0)
  private let streams = Atomic(0)
  private let requests = Atomic(0)
  private let watches = Atomic(0)
  private let requestBytes = Atomic(0)
  private let responseBytes = Atomic(0)

  init(_ id: ClientUsage.ID, watches: FairBudget) { (self.id, watchBudget) = (id, watches) }

  package subscript(resource: ClientResource) -> Int {
    withCounter(of: resource) { $0.load(ordering: .relaxed) }
  }

  package func add(_ amount: Int, to resource: ClientResource) {
    withCounter(of: resource) { _ = $0.wrappingAdd(amount, ordering: .relaxed) }
  }

  package func countRequest() { requestCount.wrappingAdd(1, ordering: .relaxed) }

  private func withCounter<Value>(
    of resource: ClientResource, _ body: (borrowing Atomic<Int>) -> Value
  ) -> Value {
    switch resource {
    case .connections: body(connections)
    case .streams: body(streams)
    case .requests: body(requests)
    case .watches: body(watches)
    case .requestBytes: body(requestBytes)
    case .responseBytes: body(responseBytes)
    }
  }

  var counts: SIMD2<UInt64> {
    SIMD2(requestCount.load(ordering: .relaxed), rejectionCount.load(ordering: .relaxed))
  }

  package var usage: ClientUsage {
    var usage = ClientUsage(id)
    let start = periodStarts.withLock { $0.previous }
    let counts = counts
    (usage.requests, usage.rejections) = (counts.x, counts.y)
    (usage.recentRequests, usage.recentRejections) = (counts.x &- start.x, counts.y &- start.y)
    usage.requestsInFlight = UInt64(clamping: self[.requests])
    usage.watches = UInt64(clamping: self[.watches])
    usage.streams = UInt64(clamping: self[.streams])
    usage.connections = UInt64(clamping: self[.connections])
    usage.bufferedBytes = UInt64(clamping: self[.requestBytes] + self[.responseBytes])
    return usage
  }
}

extension ClientAccount: WatchAdmission {
  package func admitWatch() -> Bool {
    guard watchBudget.admits(1, for: self) else { return false }
    watchBudget.add(1, for: self)
    return true
  }

  package func releaseWatch() { watchBudget.add(-1, for: self) }
}
