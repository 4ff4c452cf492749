internal import BinaryCodec
package import Determinism
package import RaftTypes

/// The terms on which a host takes part in the election of an address's holder (decision 102).
package struct Candidacy: Hashable, Sendable {
  /// How well a host could serve the address, worst first.
  package enum Fitness: UInt8, Comparable, Sendable {
    case unable, failing
    /// Nothing checks the service, or only some of its ports work.
    case doubtful
    /// The checks have no result yet.
    case unknown
    case healthy

    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
  }

  package var fitness = Fitness.unknown
  /// Among equally fit standbys, the lowest takes over.
  package var rank: UInt16 = 0
  /// Whether the host takes nothing, and holds the address only until a standby can.
  package var isLeaving = false
  /// Whether the host has received heartbeats before, or is the only one.
  package var trustsSilence = true
  /// The highest fencing token that kvnode knows. Later holders must exceed it.
  package var token: UInt64 = 0
  /// The node that is to replace any holder with a lower token than `token`.
  package var orderedHolder: NodeID?
  /// The time between heartbeats.
  package var interval: TimeSpan

  package init(interval: TimeSpan) { self.interval = interval }

  /// How long the holder's fence stays open if vipguard stops.
  package var lease: TimeSpan { interval * 4 }
  /// How long a holder is silent before a standby takes over. It outlasts `lease` on any clock.
  package var timeout: TimeSpan { interval * 9 / 2 }

  func write(to writer: inout ByteWriter) {
    writer.write(fitness.rawValue)
    writer.write(rank)
    writer.write(isLeaving)
    writer.write(trustsSilence)
    writer.write(token)
    writer.write(optional: orderedHolder) { $0.write($1.number) }
    writer.write(interval.nanoseconds)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    guard let known = Fitness(rawValue: code) else { throw .unknown("health", value: UInt64(code)) }
    (fitness, rank, isLeaving) = try (known, reader.readUInt16(), reader.readBool())
    (trustsSilence, token) = try (reader.readBool(), reader.readUInt64())
    orderedHolder = try reader.readBool() ? NodeID(try reader.readUInt64()) : nil
    interval = TimeSpan(nanoseconds: try reader.readUInt64())
    guard Limits.heartbeatInterval.contains(interval) else {
      throw .unknown("interval", value: interval.nanoseconds)
    }
  }
}
