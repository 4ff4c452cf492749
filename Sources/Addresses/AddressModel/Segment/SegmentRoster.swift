internal import BinaryCodec
internal import Determinism
public import RaftTypes

/// The hosts that may take an address without a quorum (decision 102).
///
/// Invariant: a node is listed before its host enters the mode, and until the host has confirmed
/// that it has left it, or an operator has declared the host off.
package struct SegmentRoster: Hashable, Sendable {
  package var hosts: [NodeID] = []
  /// The nodes that must leave the mode, and have not confirmed that.
  package var retiring: [NodeID] = []
  /// The log index of the latest change of the lists.
  package var index = LogIndex.zero
  /// The end of the latest overlap in the address's history, as a fencing token.
  package var lastOverlap: UInt64 = 0

  package init() {}

  package var nodes: [NodeID] { (hosts + retiring).sorted() }

  func write(to writer: inout ByteWriter) {
    for list in [hosts, retiring] { list.map(\.number).write(to: &writer) }
    writer.write(index.number)
    writer.write(lastOverlap)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    hosts = try [UInt64](from: &reader).map { NodeID($0) }
    retiring = try [UInt64](from: &reader).map { NodeID($0) }
    (index, lastOverlap) = try (LogIndex(reader.readUInt64()), reader.readUInt64())
  }
}

/// A change to an address that needs no quorum. Only the leader proposes these.
public indirect enum SegmentChange: Hashable, Sendable {
  /// Replaces the roster that was last changed at `over`.
  case roster(over: LogIndex, hosts: [NodeID], retiring: [NodeID])
  /// Replaces the assignment `over` without waiting for its lease. With a `pinToken`, this records
  /// the holder that the hosts have elected. Without one, it orders them to move the address.
  case place(over: UInt64?, ServiceAddressOperation.Assignment)
  /// Records that the node was a second holder, between the times of two fencing tokens.
  case overlap(NodeID, ClosedRange<UInt64>)

  func write(to writer: inout ByteWriter) {
    switch self {
    case .roster(let index, let hosts, let retiring):
      writer.write(UInt8(1))
      writer.write(index.number)
      for list in [hosts, retiring] { list.map(\.number).write(to: &writer) }
    case .place(let replaced, let next):
      writer.write(UInt8(2))
      for number in [replaced, next.pinToken] { writer.write(optional: number) { $0.write($1) } }
      next.write(to: &writer)
    case .overlap(let node, let period):
      writer.write(UInt8(3))
      writer.write(node.number)
      period.write(to: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    switch try reader.readUInt8() {
    case 1:
      self = try .roster(
        over: LogIndex(reader.readUInt64()), hosts: [UInt64](from: &reader).map { NodeID($0) },
        retiring: [UInt64](from: &reader).map { NodeID($0) })
    case 2:
      let replaced = try reader.readBool() ? try reader.readUInt64() : nil
      let token = try reader.readBool() ? try reader.readUInt64() : nil
      var next = try ServiceAddressOperation.Assignment(from: &reader)
      next.pinToken = token
      self = .place(over: replaced, next)
    case 3: self = try .overlap(NodeID(reader.readUInt64()), ClosedRange(from: &reader))
    case let code: throw .unknown("change on a segment", value: UInt64(code))
    }
  }
}

extension ServiceAddressEntry {
  /// Whether the hosts elect the holder. The leader then only records it, and orders moves.
  package var isOnSegment: Bool { roster != nil && service.options.isQuorumOptional && !isLeaving }

  /// The node to which the leader has ordered the address, unless the hosts chose the holder.
  package var orderedHolder: NodeID? { hold.flatMap { $0.reason == .segment ? nil : $0.node } }

  /// Shows the holder that the hosts have elected as the current assignment.
  package mutating func show(_ node: NodeID, token: UInt64, reason: AssignmentReason = .segment) {
    let since = max(LogTime(token: token), hold?.since ?? past.last?.until ?? .zero)
    let number = hold?.number ?? 0
    end(at: since)
    hold = AddressAssignment(
      number: number, node: node, runID: 0, releaseDelay: .zero, since: since, reason: reason)
    hold?.token = token
  }

  package mutating func recordOverlap(of node: NodeID, _ period: ClosedRange<UInt64>) {
    guard period.upperBound > roster?.lastOverlap ?? .max else { return }
    roster?.lastOverlap = period.upperBound
    record(
      PastAddressAssignment(
        node: node, reason: .overlap, from: LogTime(token: period.lowerBound),
        until: LogTime(token: period.upperBound)))
  }
}
