import Glibc
package import NetworkTypes

/// Removes the addresses, tracked flows and tables that no running guard owns, in that order, so
/// that nothing answers or forwards without its fence.
///
/// Pinned addresses stay. So do the tables with their load balancers, until a guard adopts them.
package final class LeftoverRemover {
  private struct Resources {
    var addresses: [ConfiguredAddress] = []
    var tables: [NFTable] = []
  }

  private let addresses: InterfaceAddresses
  private let socket: NFTablesSocket
  private let flows: TrackedFlowRemover
  /// What has been removed, including by calls that then failed.
  private var unreported: [String] = []

  /// - Parameter addresses: those of the calling guard, which are never removed.
  package init(sparing addresses: InterfaceAddresses, _ socket: NFTablesSocket) {
    (self.addresses, self.socket, flows) = (addresses, socket, TrackedFlowRemover(socket))
  }

  /// Returns a description of each thing removed.
  /// - Parameter selection: unless empty, limits the removal to the dead guards that served one of
  ///   these addresses. A guard's addresses share its tables, so they are removed together.
  /// - Parameter mayBlock: if false, throws `refused` with EINPROGRESS when there are too many
  ///   tracked flows for one call. The next call continues.
  package func remove(only selection: Set<IPAddress> = [], mayBlock: Bool) throws(NetworkError)
    -> [String]
  {
    var tables: [NFTable] = []
    var forwarded: Set<IPAddress> = []
    for resources in try abandonedResources() {
      if !selection.isEmpty {
        let served = try members(of: FenceRules.fenced, in: resources.tables)
        if selection.isDisjoint(with: served + resources.addresses.map(\.address)) { continue }
      }
      for entry in resources.addresses {
        try addresses.remove(entry.address, from: entry.interface)
        unreported.append("removed the stale address \(entry.address)")
        forwarded.insert(entry.address)
      }
      forwarded.formUnion(try members(of: FenceRules.full, in: resources.tables))
      tables += resources.tables
    }
    let present = tables.isEmpty ? [] : try addresses.all()
    let pinned = present.filter(\.isPinned)
    // A guard adds a pinned address again once it has installed its own load balancers.
    let unadopted = Set(
      pinned.filter { !addresses.added.contains(.init($0.address, on: $0.interface)) }
        .map(\.address))
    var kept: [AbandonedTable] = []
    for table in tables where table.family == .inet {
      let abandoned = try AbandonedTable(table, by: socket.opened())
      if !pinned.isEmpty { try abandoned.liftFences(where: Set(pinned.map(\.address)).contains) }
      let absent = abandoned.balanced.subtracting(present.map(\.address))
      try abandoned.fence(absent)
      forwarded.formUnion(absent)
      if !abandoned.balanced.isDisjoint(with: unadopted) { kept.append(abandoned) }
    }
    for table in tables { try closeFences(in: table) }
    try deleteFlows(of: forwarded, attempts: mayBlock ? Limits.cleanAttempts : 1)
    for abandoned in kept {
      try abandoned.reduce(to: unadopted)
      tables.removeAll { $0.name == abandoned.table.name && $0.family != .arp }
    }
    for table in tables {
      var batch = NFTablesBatch(table)
      batch.deleteTable()
      try socket.opened().request(batch.messages, "delete the nftables table \(table)")
      unreported.append("removed the stale nftables table \(table)")
    }
    defer { unreported = [] }
    return unreported.sorted()
  }

  /// Removes the selected pinned addresses, and then everything that `remove` does.
  package func unpin(where isSelected: (IPAddress) -> Bool) throws(NetworkError) -> [String] {
    let selected = try addresses.all().filter { $0.isPinned && isSelected($0.address) }
    for entry in selected {
      try addresses.remove(entry.address, from: entry.interface)
      unreported.append("removed the pinned address \(entry.address)")
    }
    let removed = try remove(mayBlock: true)
    // After a flush, no table names the addresses' flows.
    try deleteFlows(of: Set(selected.map(\.address)), attempts: Limits.cleanAttempts)
    return removed
  }

  /// A guard that has just died still has open fences. Its load balancers would create new flows
  /// after the scan, and those would keep forwarding once the tables are gone.
  private func closeFences(in table: NFTable) throws(NetworkError) {
    for family in IPAddress.Family.both where table.family == .inet {
      var batch = NFTablesBatch(table)
      batch.flush(set: family.set(FenceRules.open))
      do {
        try socket.opened().request(batch.messages, "close the fences of \(table)")
      } catch .refused(_, ENOENT) {
        // Without the set, no fence is open.
      }
    }
  }

  /// Finds the addresses and tables of dead guards. It lists them before checking which guards run,
  /// so that a guard that starts in between is not taken for dead.
  private func abandonedResources() throws(NetworkError) -> [Resources] {
    var found: [GuardID: Resources] = [:]
    for entry in try addresses.all() where entry.isOurs && !entry.isPinned {
      if addresses.added.contains(.init(entry.address, on: entry.interface)) { continue }
      if let owner = entry.owner { found[owner, default: .init()].addresses.append(entry) }
    }
    for table in try allTables() {
      if let owner = GuardID(table: table.name) {
        found[owner, default: .init()].tables.append(table)
      }
    }
    let dead = try GuardID.dead(among: Set(found.keys.filter { $0 != addresses.owner }))
    return found.filter { dead.contains($0.key) }.map(\.value)
  }

  private func allTables() throws(NetworkError) -> [NFTable] {
    do { return try NFTable.all(by: socket.opened()) } catch .unsupported, .refused(_, EINVAL) {
      return []  // The kernel has no nf_tables.
    }
  }

  private func members(of set: String, in tables: [NFTable]) throws(NetworkError)
    -> [IPAddress]
  {
    var members: [IPAddress] = []
    for table in tables {
      for family in IPAddress.Family.both {
        do {
          members += try table.elements(of: family.set(set), by: socket.opened())
            .compactMap { IPAddress(bytes: $0.key) }
        } catch .refused(_, ENOENT) {
          // The arp table has only one of the sets.
        }
      }
    }
    return members
  }

  private func deleteFlows(of candidates: Set<IPAddress>, attempts: Int) throws(NetworkError) {
    guard !candidates.isEmpty else { return }
    // A saved table may name an address that a running guard holds now.
    let unheld = candidates.subtracting(try addresses.all().map(\.address))
    do throws(NetworkError) {
      for _ in 0..<attempts { if try flows.deleteFlows(of: unheld, held: unheld) { return } }
    } catch .unsupported {
      // Keeping the tables would block their addresses on this host forever.
      return
    }
    throw .refused(operation: "delete a previous vipguard's tracked connections", code: EINPROGRESS)
  }
}
