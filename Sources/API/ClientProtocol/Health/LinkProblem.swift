/// What is wrong with the link between two nodes that both run.
package struct LinkProblem: Hashable, Sendable, CustomStringConvertible {
  package enum Kind: String, Sendable {
    /// `amount` is the round trip in milliseconds.
    case delay
    /// `amount` is the percentage of packets.
    case loss
    /// The peer's reports arrive, but its replies to probes do not.
    case silence
  }

  package let kind: Kind
  package let amount: UInt16

  package init(_ kind: Kind, _ amount: UInt64 = 0) {
    (self.kind, self.amount) = (kind, UInt16(clamping: amount))
  }

  /// The form in status reports, such as `loss:5`.
  package var text: String { "\(kind.rawValue):\(amount)" }

  package init?(text: some StringProtocol) {
    let parts = text.split(separator: ":")
    guard parts.count == 2, let kind = Kind(rawValue: String(parts[0])),
      let amount = UInt64(parts[1])
    else { return nil }
    self.init(kind, amount)
  }

  package var description: String {
    switch kind {
    case .delay: "a round trip takes \(amount) ms"
    case .loss: "\(amount) % of the packets are lost"
    case .silence: "full-sized packets get no reply"
    }
  }
}
