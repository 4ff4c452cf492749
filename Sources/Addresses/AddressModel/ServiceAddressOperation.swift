package import BinaryCodec
public import Determinism
public import NetworkTypes
public import RaftTypes

/// A change to the service address table. Operators define addresses; the leader assigns them.
public enum ServiceAddressOperation: Hashable, Sendable {
  /// Adds or redefines an address. Indirect, because the large payload would otherwise increase the
  /// size of every command.
  indirect case define(ServiceAddress)
  /// Removes the address as soon as it is unassigned.
  case remove(IPAddress)
  /// Moves the address to the given node once that node is able to hold it.
  case move(IPAddress, to: NodeID)
  /// Drains (true) or undrains (false) a node. A drained node gives up its addresses and is
  /// assigned no new ones.
  case drain(NodeID, Bool)
  /// Revokes the assignment with this number, so that its node releases the address. Only the
  /// leader proposes this.
  case revoke(IPAddress, UInt64)
  /// Reassigns the address. `over` is the number of the assignment that has ended, and `next` is
  /// its replacement. The operation has no effect unless `over` matches the address's current
  /// assignment. Only the leader proposes this operation.
  case pass(IPAddress, over: UInt64?, next: Assignment?)
  /// Like `define`, but it may also change the group, the source address and the stop timeout. If
  /// `ifVersion` is given, it must match the current definition.
  indirect case redefine(ServiceAddress, ifVersion: UInt64?)
  /// Records that the holder has applied the definition with this log index. Only the leader
  /// proposes this.
  case confirm(IPAddress, LogIndex)
  /// Like `remove`, if the definition still has this version.
  case removeVersion(IPAddress, UInt64)
  /// Changes the address's pin.
  case pin(IPAddress, AddressPinChange)
  /// Records that the assignment with this number is served again after a loss of quorum. It
  /// changes only the history. Only the leader proposes this.
  case resume(IPAddress, UInt64, downtime: TimeSpan)
  /// Changes an address that needs no quorum. Only the leader proposes this.
  case segment(IPAddress, SegmentChange)

  /// The new holder of an address. The fields match those of `AddressAssignment`.
  public struct Assignment: Hashable, Sendable {
    public let node: NodeID
    public let runID: UInt64
    public let releaseDelay: TimeSpan
    public let reason: AssignmentReason
    package var downtime: TimeSpan?
    /// The fencing token with which a host has taken the address by itself, and which later tokens
    /// must exceed. Requires feature level 7.
    package var pinToken: UInt64?

    public init(
      node: NodeID, runID incarnation: UInt64, releaseDelay: TimeSpan, reason: AssignmentReason
    ) {
      self.node = node
      self.runID = incarnation
      self.releaseDelay = releaseDelay
      self.reason = reason
    }
  }
}

extension ServiceAddressOperation {
  private enum WireTag {
    static let define: UInt8 = 1
    static let remove: UInt8 = 2
    static let move: UInt8 = 3
    static let drain: UInt8 = 4
    static let revoke: UInt8 = 5
    static let reassign: UInt8 = 6
    static let redefine: UInt8 = 7
    static let confirm: UInt8 = 8
    static let removeVersion: UInt8 = 9
    static let pin: UInt8 = 10
    static let resume: UInt8 = 11
    static let segment: UInt8 = 12
  }

  /// Whether it concerns the election of a holder, which needs feature level 7.
  package var concernsElection: Bool {
    switch self {
    case .segment: true
    case .pass(_, _, let next?), .pin(_, .adopt(_, let next, _)):
      next.reason.code >= AssignmentReason.segment.code
    case _: false
    }
  }

  package var needsLevel5: Bool {
    switch self {
    case .define(let service): service.options.needsLevel5
    case .redefine, .confirm, .removeVersion, .pin, .resume, .segment: true
    case .pass(_, _, let next): next?.downtime != nil
    case .remove, .move, .drain, .revoke: false
    }
  }

  package var encodedSize: Int {
    switch self {
    case .define(let service): 1 + service.encodedSize
    case .redefine(let service, _): 10 + service.encodedSize
    case .remove, .move, .drain, .revoke, .pass, .confirm, .removeVersion, .pin, .resume, .segment:
      64
    }
  }

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .define(let service):
      writer.write(WireTag.define)
      service.write(to: &writer)
    case .redefine(let service, let version):
      writer.write(WireTag.redefine)
      service.write(to: &writer)
      writer.write(optional: version) { $0.write($1) }
    case .confirm(let address, let index):
      writer.write(WireTag.confirm)
      address.write(to: &writer)
      writer.write(index.number)
    case .removeVersion(let address, let version):
      writer.write(WireTag.removeVersion)
      address.write(to: &writer)
      writer.write(version)
    case .pin(let address, let change):
      writer.write(WireTag.pin)
      address.write(to: &writer)
      change.write(to: &writer)
    case .segment(let address, let change):
      writer.write(WireTag.segment)
      address.write(to: &writer)
      change.write(to: &writer)
    case .resume(let address, let number, let downtime):
      writer.write(WireTag.resume)
      address.write(to: &writer)
      writer.write(number)
      writer.write(downtime.nanoseconds)
    case .remove(let address):
      writer.write(WireTag.remove)
      address.write(to: &writer)
    case .move(let address, let node):
      writer.write(WireTag.move)
      address.write(to: &writer)
      writer.write(node.number)
    case .drain(let node, let isDrained):
      writer.write(WireTag.drain)
      writer.write(node.number)
      writer.write(isDrained)
    case .revoke(let address, let number):
      writer.write(WireTag.revoke)
      address.write(to: &writer)
      writer.write(number)
    case .pass(let address, let endedAssignment, let next):
      writer.write(WireTag.reassign)
      address.write(to: &writer)
      writer.write(optional: endedAssignment) { $0.write($1) }
      writer.write(optional: next) { $1.write(to: &$0) }
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case WireTag.define: self = .define(try ServiceAddress(from: &reader))
    case WireTag.redefine:
      let service = try ServiceAddress(from: &reader)
      self = .redefine(service, ifVersion: try reader.readBool() ? try reader.readUInt64() : nil)
    case WireTag.confirm:
      let address = try IPAddress(from: &reader)
      self = .confirm(address, LogIndex(try reader.readUInt64()))
    case WireTag.removeVersion:
      let address = try IPAddress(from: &reader)
      self = .removeVersion(address, try reader.readUInt64())
    case WireTag.pin:
      self = .pin(try IPAddress(from: &reader), try AddressPinChange(from: &reader))
    case WireTag.segment: self = try .segment(IPAddress(from: &reader), .init(from: &reader))
    case WireTag.resume:
      let (address, number) = (try IPAddress(from: &reader), try reader.readUInt64())
      self = .resume(address, number, downtime: TimeSpan(nanoseconds: try reader.readUInt64()))
    case WireTag.remove: self = .remove(try IPAddress(from: &reader))
    case WireTag.move:
      let address = try IPAddress(from: &reader)
      self = .move(address, to: NodeID(try reader.readUInt64()))
    case WireTag.drain:
      let node = NodeID(try reader.readUInt64())
      self = .drain(node, try reader.readBool())
    case WireTag.revoke:
      let address = try IPAddress(from: &reader)
      self = .revoke(address, try reader.readUInt64())
    case WireTag.reassign:
      let address = try IPAddress(from: &reader)
      let endedAssignment = try reader.readBool() ? try reader.readUInt64() : nil
      self = .pass(
        address, over: endedAssignment,
        next: try reader.readBool() ? try Assignment(from: &reader) : nil)
    default: throw .unknown("operation on an address", value: UInt64(code))
    }
  }
}

extension ServiceAddressOperation.Assignment {
  package func write(to writer: inout ByteWriter) {
    writer.write(node.number)
    writer.write(runID)
    writer.write(releaseDelay.nanoseconds)
    reason.write(downtime: downtime, to: &writer)
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let node = NodeID(try reader.readUInt64())
    let incarnation = try reader.readUInt64()
    let releaseDelay = try TimeSpan(releaseDelayFrom: &reader)
    let (reason, downtime) = try AssignmentReason.readWithDowntime(from: &reader)
    self.init(node: node, runID: incarnation, releaseDelay: releaseDelay, reason: reason)
    self.downtime = downtime
  }
}
