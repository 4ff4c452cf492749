/// How long clients with open connections took to detect that the VIP had moved.
package struct ClientDisconnectDelays: Equatable, Sendable {
  /// Nanoseconds from the observed VIP move until each connection closed, or 0 if it closed
  /// earlier.
  package private(set) var delays: [ClientDisconnect.ClientBehavior: [UInt64]] = [:]
  /// The number of clients that never detected that the VIP had moved.
  package private(set) var stillConnected: Int

  /// - Parameters:
  ///   - disconnects: The disconnects of connections that were open before the move.
  ///   - count: The number of connections that were open before the move.
  ///   - moved: CLOCK_BOOTTIME of the new holder's first packet.
  package init(_ disconnects: [ClientDisconnect], of count: Int, moved: UInt64) {
    stillConnected = count - disconnects.count
    for disconnect in disconnects {
      delays[disconnect.behavior, default: []].append(
        disconnect.at > moved ? disconnect.at - moved : 0)
    }
  }

  package init() { stillConnected = 0 }

  package static func += (a: inout ClientDisconnectDelays, b: ClientDisconnectDelays) {
    for behavior in ClientDisconnect.ClientBehavior.allCases {
      a.delays[behavior, default: []] += b.delays[behavior] ?? []
    }
    a.stillConnected += b.stillConnected
  }

  /// A human-readable summary, without a trailing newline.
  package var line: String {
    let parts = ClientDisconnect.ClientBehavior.allCases.compactMap { behavior -> String? in
      guard let delays = delays[behavior], !delays.isEmpty else { return nil }
      let distribution = SampleDistribution(delays)
      let fields = [distribution.quantile(0.5), distribution.quantile(0.99), distribution.max]
        .map(FailoverMeasurement.milliseconds)
      return "\(delays.count) \(behavior.rawValue) clients learned of it after "
        + fields.joined(separator: " / ") + " ms"
    }
    return (parts + (stillConnected > 0 ? ["\(stillConnected) did not"] : [])).joined(
      separator: ", ")
  }
}
