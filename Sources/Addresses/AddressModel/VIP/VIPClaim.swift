package import BinaryCodec
package import Determinism
package import RaftTypes

/// The mechanism that stops a node from serving the virtual IP when the node is unable to release
/// the address, for example because it hangs.
public enum FencingTier: String, CaseIterable, Hashable, Sendable {
  /// The node never acquires the virtual IP.
  case none
  /// A loopback socket, which only one process can bind and which closes when that process exits.
  case loopback
  /// The kernel removes the address when its lifetime expires. The resolution is one second.
  case lifetime
  /// A packet filter blocks the address's traffic when a timeout expires. The resolution is one
  /// millisecond.
  case fence = "gate"
  /// An operator-supplied program moves the address. Assigning it to one node must remove it from
  /// all others.
  case command

  /// The tier's wire code, independent of the order of the cases.
  package var code: UInt8 {
    switch self {
    case .none: 0
    case .loopback: 1
    case .lifetime: 2
    case .fence: 3
    case .command: 4
    }
  }
}

extension FencingTier: ByteCodedEnum { package static let codeName = "address tier" }

/// A leader's declaration that it intends to acquire the virtual IP, stored in the first log entry
/// of its term. The claim tells later leaders how long this leader's host could keep serving the
/// address after becoming unreachable.
package struct VIPClaim: BinaryCoded, Hashable, Sendable {
  package let node: NodeID
  package let tier: FencingTier
  /// How long the claimant may keep serving the address after its last contact with a quorum,
  /// measured on its own clock.
  package let releaseDelay: TimeSpan

  package init(node: NodeID, tier: FencingTier, releaseDelay: TimeSpan) {
    self.node = node
    self.tier = tier
    self.releaseDelay = releaseDelay
  }

  package var encodedSize: Int { 17 }

  package func write(to writer: inout ByteWriter) {
    writer.write(node.number)
    tier.write(to: &writer)
    writer.write(releaseDelay.nanoseconds)
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    node = NodeID(try reader.readUInt64())
    tier = try FencingTier(from: &reader)
    releaseDelay = TimeSpan(nanoseconds: try reader.readUInt64())
    guard releaseDelay <= Limits.releaseDelay else {
      throw .inconsistent("an address claim has an expiry time above the limit")
    }
  }
}

/// Records that a leader acquired or released the virtual IP. The leader logs the event in the same
/// term as its `VIPClaim`.
package enum VIPClaimEvent: BinaryCoded, Hashable, Sendable {
  /// The leader acquired the virtual IP, which implies that no earlier leader could still be
  /// serving it.
  case held
  /// The claimant released the address and will not acquire it again in this term.
  case released

  package var encodedSize: Int { 1 }

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .held: writer.write(UInt8(1))
    case .released: writer.write(UInt8(2))
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case 1: self = .held
    case 2: self = .released
    default: throw .unknown("address action", value: UInt64(code))
    }
  }
}
