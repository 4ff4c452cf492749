/// The cluster-wide version that determines which kinds of entries, commands, frames and state
/// tables may be used.
///
/// The active level is recorded in the log (`Payload.level`), so a command has the same effect on
/// every member, whichever build it runs. Features above the active level stay disabled. The level
/// never decreases. See docs/guides/UPGRADING.md for how to raise it.
public struct FeatureLevel: Comparable, Hashable, Sendable, CustomStringConvertible {
  public let number: UInt8

  @inlinable public init(_ number: UInt8) { self.number = number }

  /// The level of a store until a `Payload.level` entry raises it.
  public static let first = FeatureLevel(1)
  /// The lowest level at which a cluster serves requests. If its stored data has a lower level, the
  /// first leader raises it to this one before proposing anything else (decision 99).
  package static let oldestLive = FeatureLevel(6)
  /// The highest level that this build supports.
  public static let newest = FeatureLevel(7)
  /// The first level at which the HTTP API rejects a duration without a unit.
  package static let durationUnits = FeatureLevel(7)
  /// The first level at which an empty prefix or range bound in a destructive request needs `all`.
  package static let explicitAllKeysFlag = FeatureLevel(7)
  /// The first level at which an address's fencing token comes from the time, not the log index.
  package static let timeBasedFencingTokens = FeatureLevel(7)
  /// The first level with several checks per address, program arguments, process checks, and the
  /// output of a failed check.
  package static let extendedChecks = FeatureLevel(7)
  /// The first level at which a quota does not reject the restart lock.
  package static let restartLockBeyondQuotas = FeatureLevel(7)
  /// The first level that stores renewed tokens, overlapping passwords and users' creation numbers.
  package static let credentialLifecycle = FeatureLevel(7)

  @inlinable public static func < (a: FeatureLevel, b: FeatureLevel) -> Bool { a.number < b.number }
  public var description: String { "level \(number)" }
}
