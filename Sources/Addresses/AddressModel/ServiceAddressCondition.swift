internal import BinaryCodec
public import RaftTypes

/// Whether a service address is being served, and whether it could fail over.
public struct ServiceAddressCondition: Hashable, Sendable {
  /// What the leader knows about the address's holder. The raw value is the name used in JSON.
  public enum State: String, CaseIterable, Hashable, Sendable {
    /// The holder has recently reported that it is healthy.
    case serving
    /// There is no holder, or the holder reports a failure.
    case down
    /// There is no recent evidence either way.
    case unknown

    var code: UInt8 {
      switch self {
      case .serving: 1
      case .down: 2
      case .unknown: 3
      }
    }
  }

  public package(set) var state: State
  /// Completes a sentence about the address, as in "has no standby". Empty if all is well.
  public package(set) var problem: String
  /// The nodes that could take over if the holder failed now.
  public package(set) var standbys: [NodeID]

  package init(_ state: State, _ problem: String = "", standbys: [NodeID] = []) {
    self.state = state
    self.problem = problem
    self.standbys = standbys
  }
}

extension ServiceAddressCondition.State: ByteCodedEnum { package static let codeName = "condition" }
