public import Determinism
public import NetworkTypes
public import RaftTypes

/// An address for a service, as an operator defined it: one of the nodes holds it at a time.
public struct ServiceAddress: Hashable, Sendable {
  /// Who should hold it.
  public enum Policy: String, CaseIterable, Hashable, Sendable {
    /// The node that leads the cluster.
    case leader
    /// Any node; the addresses of one name are spread evenly.
    case spread
    /// A node that holds no other address of that name: the others wait.
    case pool
    /// The node whose check passes; nobody while none does.
    case follow

    var code: UInt8 {
      switch self {
      case .leader: 1
      case .spread: 2
      case .pool: 3
      case .follow: 4
      }
    }
  }

  public var address: IPAddress
  /// What people call it; addresses of one service share it.
  public var name: String
  public var policy: Policy
  /// Nil: the interface of each host whose network the address belongs to.
  public var interface: String?
  /// Who may hold it, the preferred first; empty: every node that serves addresses.
  public var nodes: [NodeID]
  /// Nil: a node that runs is healthy.
  public var check: HealthCheck?
  /// A program of each host's `addresses.programs`, run after the address came or went.
  public var hook: String?
  /// After a node has been healthy for so long again, what it is due moves back to it; nil: nothing
  /// moves back by itself.
  public var failback: TimeSpan?
  /// The name of addresses that must not share a node with this one.
  public var apart: String?
  package var options = ServiceOptions()

  /// The address and the rest of its group.
  package var addresses: [IPAddress] { [address] + options.group }

  public init(_ address: IPAddress, name: String, policy: Policy) {
    self.address = address
    self.name = name
    self.policy = policy
    nodes = []
  }
}

extension ServiceAddress.Policy: Coded { static let codeName = "policy" }

/// How a node finds out whether its own instance of a service works.
public struct HealthCheck: Hashable, Sendable {
  /// What is asked; always on the node itself.
  public enum Probe: Hashable, Sendable {
    /// Something listens there.
    case tcp(IPAddress, port: UInt16)
    /// `GET path` is answered with a status from 200 to 399.
    case http(IPAddress, port: UInt16, path: String)
    /// The same over TLS. Any certificate will do: the connection never leaves the host.
    case https(IPAddress, port: UInt16, path: String)
    /// That program of the host's `addresses.programs` exits with 0.
    case program(String)
  }

  public var probe: Probe
  public var interval = TimeSpan.seconds(1)
  /// A check that takes longer has failed.
  public var timeout = TimeSpan.seconds(1)
  /// So many successes in a row make a service healthy again, and so many failures unhealthy.
  public var rise: UInt8 = 2
  public var fall: UInt8 = 3

  public init(_ probe: Probe) { self.probe = probe }
}

/// A node's turn with an address, from the entry of the log that gave it to the one that ended it.
public struct ServiceHold: Hashable, Sendable {
  /// The index of that entry: no two holds share it, and it grows.
  public var number: UInt64
  public var node: NodeID
  /// The process it was given to; one that is started later holds nothing by it.
  public var life: UInt64
  /// For how long after it last asked that process may still answer for the address, whatever
  /// becomes of it.
  public var linger: TimeSpan
  public var since: LogTime
  /// Why it came there.
  public var reason: ServiceReason
  /// The node is to let go of it.
  public var isRecalled = false

  public init(
    number: UInt64, node: NodeID, life: UInt64, linger: TimeSpan, since: LogTime,
    reason: ServiceReason
  ) {
    self.number = number
    self.node = node
    self.life = life
    self.linger = linger
    self.since = since
    self.reason = reason
  }
}

/// Why an address was given to a node.
public enum ServiceReason: String, CaseIterable, Hashable, Sendable {
  /// Nobody held it.
  case free
  /// The holder's process ended, or nothing was heard of it.
  case lost
  /// The holder's service failed its check, or its host could not hold the address.
  case unhealthy
  /// An operator asked for it, or drained the holder.
  case asked
  /// The policy prefers this node.
  case policy

  var code: UInt8 {
    switch self {
    case .free: 1
    case .lost: 2
    case .unhealthy: 3
    case .asked: 4
    case .policy: 5
    }
  }
}

extension ServiceReason: Coded { static let codeName = "reason" }

/// A hold that is over.
public struct PastHold: Hashable, Sendable {
  public let node: NodeID
  public let reason: ServiceReason
  public let from: LogTime
  public let until: LogTime
}

/// What the cluster knows of one address.
public struct ServiceEntry: Hashable, Sendable {
  public var service: ServiceAddress
  public var hold: ServiceHold?
  /// Where an operator wants it next.
  public var wish: NodeID?
  /// It was removed, and goes once nobody holds it any more.
  public var isLeaving = false
  /// The last ones, the oldest first.
  public private(set) var past: [PastHold] = []

  public init(_ service: ServiceAddress) { self.service = service }

  init(_ service: ServiceAddress, past: [PastHold]) {
    self.service = service
    self.past = past
  }

  /// Ends the hold, if there is one.
  public mutating func end(at time: LogTime) {
    guard let hold else { return }
    past.append(PastHold(node: hold.node, reason: hold.reason, from: hold.since, until: time))
    if past.count > Limits.pastHolds { past.removeFirst(past.count - Limits.pastHolds) }
    self.hold = nil
  }
}
