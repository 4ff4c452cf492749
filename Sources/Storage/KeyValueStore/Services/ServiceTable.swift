internal import BinaryCodec
public import ClientProtocol
public import Determinism
public import NetworkTypes
public import RaftTypes

/// The service addresses: what operators want, and who holds which.
///
/// An address is given to somebody else only in an entry that names the hold before it, and says
/// that this one is over; so of two leaders that decide at once, one decides nothing.
public struct ServiceTable: Sendable {
  public private(set) var entries = SortedMap<IPAddress, ServiceEntry>()
  /// Nodes that are to hold none.
  public private(set) var drained: [NodeID] = []
  /// Changes with everything here; kept, because hashes are asked for more often than this changes.
  public private(set) var stateHash: UInt64 = 0

  init() { rehash() }

  mutating func apply(
    _ operation: ServiceOperation, at index: LogIndex, time: LogTime
  ) -> CommandResult.Outcome {
    defer { rehash() }
    switch operation {
    case .define(let service): return define(service)
    case .remove(let address):
      guard let entry = entries[address] else { return .refused(.serviceNotFound) }
      if entry.hold == nil {
        entries.remove(address)
      } else {
        _ = entries.update(address) { $0.isLeaving = true }
      }
    case .move(let address, let node):
      let found: Void? = entries.update(address) { entry in
        // One that is there already has nothing to wait for, and would come back to it later.
        let isThere = entry.hold.map { $0.node == node && !$0.isRecalled } ?? false
        entry.wish = isThere ? nil : node
      }
      guard found != nil else { return .refused(.serviceNotFound) }
    case .drain(let node, let isDrained):
      drained.removeAll { $0 == node }
      if isDrained, drained.count < Limits.drainedNodes {
        drained.append(node)
        drained.sort { $0.number < $1.number }
      }
    case .recall(let address, let number):
      guard entries[address]?.hold?.number == number else { break }
      _ = entries.update(address) { $0.hold?.isRecalled = true }
    case .pass(let address, let over, let next):
      pass(address, over: over, next, at: index, time: time)
    }
    return .serviceChanged
  }

  private mutating func define(_ service: ServiceAddress) -> CommandResult.Outcome {
    guard entries[service.address] != nil || entries.count < Limits.services else {
      return .refused(.tooManyServices(limit: UInt64(Limits.services)))
    }
    var entry = entries[service.address] ?? ServiceEntry(service)
    // One hold covers a group and a unit. Shared or changed, they could be on two hosts at once.
    let (old, new) = (entry.service.options, service.options)
    let isTaken = entries.contains { address, other in
      let sharesUnit = new.unit != nil && other.service.options.unit?.name == new.unit?.name
      return address != service.address
        && (sharesUnit || other.service.addresses.contains(where: service.addresses.contains))
    }
    guard !isTaken, old.group == new.group, old.unit ?? new.unit == new.unit else {
      return .refused(.serviceConflict)
    }
    entry.service = service
    entry.isLeaving = false
    entries[service.address] = entry
    return .serviceChanged
  }

  private mutating func pass(
    _ address: IPAddress, over: UInt64?, _ next: ServiceOperation.Turn?, at index: LogIndex,
    time: LogTime
  ) {
    guard var entry = entries[address], entry.hold?.number == over else { return }
    entry.end(at: time)
    if entry.isLeaving {
      entries.remove(address)
      return
    }
    if let next {
      entry.hold = ServiceHold(
        number: index.number, node: next.node, life: next.life, linger: next.linger, since: time,
        reason: next.reason)
      entry.wish = nil
    }
    entries[address] = entry
  }

  mutating func rehash() {
    var writer = ByteWriter()
    forEachItem { $0(&writer) }
    var hash = StateHash(seed: 32)
    writer.bytes.withUnsafeBytes { hash.combine($0) }
    stateHash = hash.value
  }
}

extension ServiceTable: StateTable {
  static let name = TableName.services
  static let version: UInt8 = 1

  /// The drained nodes, and the addresses.
  var itemCount: Int { 1 + entries.count }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body {
      $0.write(false)
      $0.write(UInt32(drained.count))
      for node in drained { $0.write(node.number) }
    }
    for entry in entries.values {
      body {
        $0.write(true)
        entry.write(to: &$0)
      }
    }
  }

  /// `rehash` must follow the last item.
  mutating func restoreItem(from reader: inout ByteReader) throws(DecodingFault) {
    guard try reader.readBool() else {
      drained = []
      for _ in 0..<(try reader.readCount(limit: Limits.drainedNodes)) {
        drained.append(NodeID(try reader.readUInt64()))
      }
      return
    }
    let entry = try ServiceEntry(from: &reader)
    guard entries.count < Limits.services, entries[entry.service.address] == nil else {
      throw .inconsistent("duplicate address \(entry.service.address), or too many addresses")
    }
    entries[entry.service.address] = entry
  }
}

extension Store {
  /// Who holds which service address.
  public var services: ServiceTable { contents.services }
  /// Changes with everything in that table.
  public var servicesHash: UInt64 { contents.services.stateHash }
}
