internal import BinaryCodec
package import ClientProtocol
package import Determinism
package import NetworkTypes
package import RaftTypes

/// The configured service addresses (floating IPs) and their assignments to nodes.
///
/// Reassignment is a compare-and-swap: the log entry identifies the assignment that it expects to
/// replace. If two leaders reassign an address concurrently, only one succeeds.
package struct ServiceAddressTable: Sendable {
  package private(set) var entries = SortedMap<IPAddress, ServiceAddressEntry>()
  /// Nodes that must not be assigned any service address.
  package private(set) var drained: [NodeID] = []
  /// A hash of the whole table.
  package var stateHash: UInt64 { itemHash &+ lastToken }
  /// Cached, because it is read more often than the table changes.
  private var itemHash: UInt64 = 0
  /// The highest fencing token of any address, so that it outlives an address's removal.
  private var lastToken: UInt64 = 0
  /// Whether `FeatureLevel.boundedWork` is active.
  var isIncremental = false { didSet { rehash() } }
  /// Whether `FeatureLevel.timeBasedFencingTokens` is active.
  var hasTimedTokens = false

  init() { rehash() }

  mutating func apply(
    _ operation: ServiceAddressOperation, at index: LogIndex, time: LogTime
  ) -> CommandResult.Outcome {
    let item = operation.changedAddress
    let others = itemHash &- hash(of: item)
    let outcome = execute(operation, at: index, time: time)
    if let item, let entry = entries[item] {
      if entry.isLeaving, entry.hold == nil, entry.roster == nil {
        entries.remove(item)
      } else if hasTimedTokens, entry.hold?.number == index.number {
        issueToken(for: item, operation, at: index, time: time)
      }
    }
    if isIncremental { itemHash = others &+ hash(of: item) } else { rehash() }
    return outcome
  }

  /// The fencing token of an assignment or forced pin at `time`, or nil below feature level 7.
  /// Log indexes repeat after a restore, a recovery or a rollback, but the time does not.
  package func nextToken(at index: LogIndex, time: LogTime) -> UInt64? {
    guard hasTimedTokens else { return nil }
    let clock = time.milliseconds < Limits.timedTokenLimit / 1000 ? time.milliseconds * 1000 : 0
    return max(lastToken + 1, index.number + 1, clock)
  }

  private mutating func issueToken(
    for address: IPAddress, _ operation: ServiceAddressOperation, at index: LogIndex, time: LogTime
  ) {
    if case .pin(_, .adopt(_, let next, _)) = operation, let forced = next.pinToken,
      forced < Limits.timedTokenLimit
    {
      lastToken = max(lastToken, forced)
    }
    if case .segment(_, .place(_, let next)) = operation, let elected = next.pinToken {
      if elected < Limits.timedTokenLimit { lastToken = max(lastToken, elected) }
      return
    }
    let token = nextToken(at: index, time: time)
    lastToken = token ?? lastToken
    _ = entries.update(address) { $0.hold?.token = token }
  }

  private mutating func execute(
    _ operation: ServiceAddressOperation, at index: LogIndex, time: LogTime
  ) -> CommandResult.Outcome {
    switch operation {
    case .define(let service): return define(service, retiringAt: nil)
    case .redefine(let service, let expected):
      let version =
        entries[service.address].flatMap { $0.isLeaving ? nil : $0.service.version }
        ?? ServiceAddress.absentVersion
      guard expected ?? version == version else { return .refused(.addressChangedOrReleasing) }
      return define(service, retiringAt: index)
    case .confirm(let address, let confirmed):
      _ = entries.update(address) {
        if $0.hold?.retired?.index == confirmed { $0.hold?.retired = nil }
      }
    case .removeVersion(let address, let expected):
      guard entries[address]?.service.version ?? expected == expected else {
        return .refused(.addressChangedOrReleasing)
      }
      return execute(.remove(address), at: index, time: time)
    case .remove(let address):
      guard let entry = entries[address] else { return .refused(.serviceNotFound) }
      if let rejection = entry.pinRejection { return .refused(rejection) }
      _ = entries.update(address) { $0.isLeaving = true }
    case .move(let address, let node):
      if let entry = entries[address], entry.hold?.node != node, let rejection = entry.pinRejection
      {
        return .refused(rejection)
      }
      let found: Void? = entries.update(address) { entry in
        // Record the move request in `requestedHolder` only if the address is not already on the
        // target node. Otherwise the request would stay pending and pull the address back to that
        // node after a later move.
        let isOnTarget = entry.hold.map { $0.node == node && !$0.isRevoked } ?? false
        entry.requestedHolder = isOnTarget ? nil : node
      }
      guard found != nil else { return .refused(.serviceNotFound) }
    case .drain(let node, let isDrained):
      drained.removeAll { $0 == node }
      if isDrained, drained.count < Limits.drainedNodes {
        drained.append(node)
        drained.sort { $0.number < $1.number }
      }
    case .revoke(let address, let number):
      guard entries[address]?.hold?.number == number else { break }
      if let rejection = entries[address]?.pinRejection { return .refused(rejection) }
      _ = entries.update(address) { $0.hold?.isRevoked = true }
    case .pass(let address, let replacing, let next):
      if let rejection = entries[address]?.pinRejection { return .refused(rejection) }
      reassign(address, replacing: replacing, next, at: index, time: time)
    case .resume(let address, let number, let downtime):
      guard entries[address]?.hold?.number == number else { break }
      _ = entries.update(address) { $0.resume(after: downtime, at: time) }
    case .pin(let address, let change):
      guard var entry = entries[address] else { return .refused(.serviceNotFound) }
      if let rejection = entry.apply(change, at: index, time: time) { return .refused(rejection) }
      entries[address] = entry
    case .segment(let address, let change):
      _ = entries.update(address) { $0.apply(change, at: index, time: time) }
    }
    return .serviceChanged
  }

  /// - Parameter index: the log index at which replaced addresses or stop timeouts are retired. If
  ///   nil, a definition that changes them is rejected.
  private mutating func define(_ service: ServiceAddress, retiringAt index: LogIndex?)
    -> CommandResult.Outcome
  {
    // The limit also applies to load balancers, because every node checks all of their backends.
    let balancers = entries.reduce(service.options.balancers.count) {
      $0 + ($1.0 == service.address ? 0 : $1.1.service.options.balancers.count)
    }
    guard entries[service.address] != nil || entries.count < Limits.services,
      balancers <= Limits.services
    else {
      return .refused(.tooManyServices(limit: UInt64(Limits.services)))
    }
    var entry = entries[service.address] ?? ServiceAddressEntry(service)
    // An address or unit that is shared or replaced could be active on two hosts at once.
    let (old, new) = (entry.service.options, service.options)
    let hasConflict = entries.contains { service.conflicts(with: $1.service) }
    guard !hasConflict, (old.unit ?? new.unit)?.name == new.unit?.name else {
      return .refused(.serviceConflict)
    }
    // A host that is off would go on using the earlier definition.
    guard
      entry.roster == nil
        || service.isStateless && entry.service.addresses.allSatisfy(service.addresses.contains)
    else { return .refused(.serviceNeedsNoQuorum) }
    // A pin fixes the addresses, interface and unit, because a holder without a quorum could not
    // change them.
    if let rejection = entry.pinRejection,
      (entry.service.addresses, entry.service.interface, old.unit) != (
        service.addresses, service.interface, new.unit
      )
    {
      return .refused(rejection)
    }
    if entry.service.addresses != service.addresses || old.unit ?? new.unit != new.unit {
      guard let index else { return .refused(.serviceConflict) }
      var retired = RetiredSettings(at: index)
      retired.addresses = ((entry.hold?.retired?.addresses ?? []) + entry.service.addresses)
        .filter { !service.addresses.contains($0) }
      retired.stopSeconds = max(entry.hold?.retired?.stopSeconds ?? 0, old.unit?.stopSeconds ?? 0)
      guard retired.addresses.count <= RetiredSettings.maxAddresses else {
        return .refused(.addressChangedOrReleasing)
      }
      entry.hold?.retired = retired
    }
    let isReserved = entries.contains { address, other in
      address != service.address
        && other.hold?.retired?.addresses.contains(where: service.addresses.contains) == true
    }
    guard !isReserved else { return .refused(.addressChangedOrReleasing) }
    entry.service = service
    entry.isLeaving = false
    entries[service.address] = entry
    return .serviceChanged
  }

  private mutating func reassign(
    _ address: IPAddress, replacing: UInt64?, _ next: ServiceAddressOperation.Assignment?,
    at index: LogIndex,
    time: LogTime
  ) {
    guard var entry = entries[address], entry.hold?.number == replacing else { return }
    entry.end(at: time)
    if let next, !entry.isLeaving {
      entry.hold = AddressAssignment(
        number: index.number, node: next.node, runID: next.runID, releaseDelay: next.releaseDelay,
        since: time,
        reason: next.reason)
      entry.hold?.downtime = next.downtime
      entry.requestedHolder = nil
    }
    entries[address] = entry
  }

  mutating func markPinsRestored() {
    entries.updateAll { _, entry in entry.hold?.pin?.isRestored = true }
    rehash()
  }

  mutating func rehash() {
    itemHash =
      isIncremental
      ? entries.keys.reduce(hash(of: nil)) { $0 &+ hash(of: $1) }
      : StateHash.of(seed: 32) { writer in forEachItem { $0(&writer) } }
  }

  /// The hash of an address's entry, or of the drained nodes if `address` is nil.
  private func hash(of address: IPAddress?) -> UInt64 {
    guard let address else {
      return StateHash.of(seed: 33) { for node in drained { $0.write(node.number) } }
    }
    return entries[address].map { entry in StateHash.of(seed: 32) { entry.write(to: &$0) } } ?? 0
  }
}

extension ServiceAddressOperation {
  /// The only address whose entry the operation can change.
  fileprivate var changedAddress: IPAddress? {
    switch self {
    case .define(let service), .redefine(let service, _): service.address
    case .confirm(let address, _), .removeVersion(let address, _), .remove(let address),
      .move(let address, _), .revoke(let address, _), .pass(let address, _, _),
      .pin(let address, _), .resume(let address, _, _), .segment(let address, _):
      address
    case .drain: nil
    }
  }
}

extension ServiceAddressTable: ReplicatedMetadataTable {
  static let name = SnapshotTableTag.services
  static let version: UInt8 = 1

  /// The number of snapshot items: one for the drained nodes and the last token, plus one per
  /// service address.
  var itemCount: Int { 1 + entries.count }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body {
      $0.write(false)
      $0.write(UInt32(drained.count))
      for node in drained { $0.write(node.number) }
      if lastToken > 0 { $0.write(lastToken) }
    }
    for entry in entries.values {
      body {
        $0.write(true)
        entry.write(to: &$0)
      }
    }
  }

  /// Restores one item of the table from a snapshot. The caller must call `rehash` after the last
  /// item.
  mutating func restoreItem(from reader: inout ByteReader) throws(BinaryDecodingError) {
    guard try reader.readBool() else {
      drained = []
      for _ in 0..<(try reader.readCount(limit: Limits.drainedNodes)) {
        drained.append(NodeID(try reader.readUInt64()))
      }
      if reader.remaining > 0 { lastToken = try reader.readUInt64() }
      guard lastToken < 1 << 53 else { throw .inconsistent("the last fencing token") }
      return
    }
    let entry = try ServiceAddressEntry(from: &reader)
    guard entries.count < Limits.services, entries[entry.service.address] == nil else {
      throw .inconsistent("duplicate address \(entry.service.address), or too many addresses")
    }
    entries[entry.service.address] = entry
  }
}

extension Store {
  /// The service addresses and their assignments.
  package var services: ServiceAddressTable { contents.services }
  /// A hash of the service address table, for detecting changes.
  public var servicesHash: UInt64 { contents.services.stateHash }

  /// Prepares the pins of a backup for a cluster that may run on other hosts.
  package mutating func markPinsRestored() { contents.services.markPinsRestored() }
}
