public import Determinism
public import NetworkTypes
public import RaftTypes

/// What the leader is asked about service addresses.
public enum ServiceQuestion: Hashable, Sendable {
  /// All there is to know, for people.
  case overview
  /// A node's own: how it stands, and which of its holds it may keep.
  case report(CandidateReport)
}

/// The answer.
public enum ServiceAnswer: Hashable, Sendable {
  case overview(ServiceOverview)
  /// The numbers of the holds that the node may keep for the length of a sublease, counted from
  /// when it asked.
  case allowed([UInt64])
}

/// Whether a node could hold an address.
public struct ServiceHealth: Hashable, Sendable {
  /// What its check says.
  public enum State: String, CaseIterable, Hashable, Sendable {
    case healthy
    /// Its own instance of the service fails the check.
    case failing
    /// Its host cannot hold the address.
    case unable

    var code: UInt8 {
      switch self {
      case .healthy: 1
      case .failing: 2
      case .unable: 3
      }
    }
  }

  public var state: State
  /// What is wrong, for people; empty when nothing is.
  public var remark: String

  public init(_ state: State, _ remark: String = "") {
    self.state = state
    self.remark = remark
  }
}

extension ServiceHealth.State: Coded { static let codeName = "health" }

/// What a node that can hold addresses tells the leader, several times in a sublease.
public struct CandidateReport: Hashable, Sendable {
  /// Drawn by each process anew.
  public var life: UInt64
  /// See `ServiceHold.linger`.
  public var linger: TimeSpan
  /// Holds that it has let go of.
  public var released: [UInt64] = []
  /// Addresses that are not here are none that it could hold.
  public var health = SortedMap<IPAddress, ServiceHealth>()

  public init(life: UInt64, linger: TimeSpan) {
    self.life = life
    self.linger = linger
  }
}

/// The table, and how the leader sees those who could hold its addresses.
public struct ServiceOverview: Hashable, Sendable {
  /// A node that could hold addresses.
  public struct Candidate: Hashable, Sendable {
    public let node: NodeID
    public let isDrained: Bool
    /// Since the leader last heard of it; nil: not in this term.
    public let heardMillisecondsAgo: UInt64?
    public let health: SortedMap<IPAddress, ServiceHealth>

    public init(
      node: NodeID, isDrained: Bool, heardMillisecondsAgo: UInt64?,
      health: SortedMap<IPAddress, ServiceHealth>
    ) {
      self.node = node
      self.isDrained = isDrained
      self.heardMillisecondsAgo = heardMillisecondsAgo
      self.health = health
    }
  }

  /// An address of the table, and what becomes of it.
  public struct Line: Hashable, Sendable {
    public let entry: ServiceEntry
    /// How many more nodes may fail before nobody is left who could hold it.
    public let mayFail: UInt64

    public init(entry: ServiceEntry, mayFail: UInt64) {
      self.entry = entry
      self.mayFail = mayFail
    }
  }

  public let lines: [Line]
  public let candidates: [Candidate]

  public init(lines: [Line], candidates: [Candidate]) {
    self.lines = lines
    self.candidates = candidates
  }
}
