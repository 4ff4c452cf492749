internal import BinaryCodec

/// The progress of a service address's pin. In every state, the address does not fail over. The raw
/// value is the name used in JSON.
public enum AddressPinState: String, CaseIterable, Hashable, Sendable {
  /// The holder has not recently reported that its host has the pin.
  case unconfirmed
  /// The holder's host keeps the address and its unit without a quorum.
  case pinned
  /// The holder has yet to confirm that its host no longer has the pin.
  case unpinning

  var code: UInt8 {
    switch self {
    case .unconfirmed: 1
    case .pinned: 2
    case .unpinning: 3
    }
  }
}

extension AddressPinState: ByteCodedEnum { package static let codeName = "pin" }
