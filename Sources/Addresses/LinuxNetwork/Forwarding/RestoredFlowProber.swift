import Determinism
package import NetworkTypes
internal import ProcessSupport

/// Ends the restored TCP flows whose connections closed after they were copied. They would hold up
/// a drain, and in NAT mode lead the next connection from that port to a drained backend.
///
/// One end gets a tickle ACK: the backend, or in direct mode the client, because the response must
/// pass this host. It is a reset if the connection is gone, and otherwise a harmless ACK.
package final class RestoredFlowProber {
  private struct Batch {
    let address: IPAddress
    let flows: [FlowOverride]
    var delays: ArraySlice<TimeSpan>
    var since = BootClock.now()
  }

  private let ruleset: GuardRuleset
  private var batches: [Batch] = []
  var delays = Limits.flowProbeDelays

  init(_ ruleset: GuardRuleset) { self.ruleset = ruleset }

  package func add(_ restored: [FlowOverride], of address: IPAddress) {
    let flows = restored.filter { !$0.listener.isUDP }
    for start in stride(from: 0, to: flows.count, by: Limits.flowChangesPerStep) {
      let slice = Array(flows[start...].prefix(Limits.flowChangesPerStep))
      batches.append(Batch(address: address, flows: slice, delays: delays[...]))
    }
    batches.removeFirst(max(0, batches.count - Limits.flowProbeBatches))
  }

  /// Sends one batch of probes, and returns whether any was due.
  func step() throws(NetworkError) -> Bool {
    let now = BootClock.now()
    batches.removeAll { $0.delays.isEmpty || !ruleset.full.contains($0.address) }
    let due = batches.firstIndex {
      now >= $0.since + ($0.delays.first ?? .zero) && !ruleset.isClosed($0.address)
    }
    guard let due else { return false }
    let batch = batches[due]
    (batches[due].delays, batches[due].since) = (batch.delays.dropFirst(), now)
    try TCPConnections.tickle(batch.flows.compactMap { probe(for: $0, of: batch.address) })
    return true
  }

  private func probe(for flow: FlowOverride, of address: IPAddress) -> Flow? {
    if let balancer = ruleset.balancers[.init(address: address, listener: flow.listener)] {
      return Flow(
        local: balancer.source, localPort: flow.sourcePort, remote: flow.backend.address,
        remotePort: flow.backend.port)
    }
    let direct = ruleset.direct.balancers[address, default: []]
    guard direct.contains(where: { $0.rule.listener == flow.listener }) else { return nil }
    return Flow(
      local: address, localPort: flow.listener.port, remote: flow.client,
      remotePort: flow.clientPort)
  }
}
