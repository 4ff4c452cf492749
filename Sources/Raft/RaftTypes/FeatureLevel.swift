/// The cluster-wide version that determines which kinds of entries, commands, frames and state
/// tables may be used.
///
/// The active level is recorded in the log (`Payload.level`), so a command has the same effect on
/// every member, whichever build it runs. Features above the active level stay disabled. The level
/// never decreases. See docs/guides/UPGRADING.md for how to raise it.
public struct FeatureLevel: Comparable, Hashable, Sendable, CustomStringConvertible {
  public let number: UInt8

  @inlinable public init(_ number: UInt8) { self.number = number }

  /// The initial feature level, which applies until a `Payload.level` log entry raises it.
  public static let first = FeatureLevel(1)
  /// The highest level that this build supports.
  public static let newest = FeatureLevel(7)
  /// The first level with unknown health, start grace times and recorded downtime for addresses.
  package static let addressConditions = FeatureLevel(5)
  /// The first level with `HeartbeatReply.isFallback`.
  package static let fallbackLeaders = FeatureLevel(6)
  /// The first level at which status reports have coded conditions, settings and addresses.
  package static let nodeConditions = FeatureLevel(6)
  /// The first level at which members probe their links and exchange measurements.
  package static let peerProbes = FeatureLevel(6)
  /// The first level whose address histories show a loss of quorum, and exclude idle time.
  package static let outageHistory = FeatureLevel(6)
  /// The first level at which members probe each other's addresses, and with large weights and
  /// groups.
  package static let pathProbes = FeatureLevel(6)
  /// The first level at which a pinned holder probes again after another member's pin has ended.
  package static let repeatedPinProbes = FeatureLevel(6)
  package static let quotas = FeatureLevel(6)
  /// The first level at which the HTTP API rejects a duration without a unit.
  package static let durationUnits = FeatureLevel(7)
  /// The first level at which an address's fencing token comes from the time, not the log index.
  package static let timedTokens = FeatureLevel(7)

  @inlinable public static func < (a: FeatureLevel, b: FeatureLevel) -> Bool { a.number < b.number }
  public var description: String { "level \(number)" }
}
