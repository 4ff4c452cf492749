/// What the members of a cluster can rely on in each other: which kinds of entries, commands,
/// frames and tables of the state exist.
///
/// The log says which level is in force (`Payload.level`), so a command means the same on every
/// member, whatever build it runs: what a build can do beyond the level it does not do yet. The
/// level never falls. docs/guides/UPGRADING.md says how an operator raises it.
public struct Level: Comparable, Hashable, Sendable, CustomStringConvertible {
  public let number: UInt8

  @inlinable public init(_ number: UInt8) { self.number = number }

  /// Of clusters whose log says nothing about it.
  public static let first = Level(1)
  /// The highest that this build understands.
  public static let newest = Level(4)

  @inlinable public static func < (a: Level, b: Level) -> Bool { a.number < b.number }
  public var description: String { "level \(number)" }
}
