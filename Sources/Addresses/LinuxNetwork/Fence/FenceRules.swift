import NetworkTypes

/// The layout of one guard's fences (decision 29). In nft(8) syntax, for IPv4 input only:
///
///     table inet quoin_guard_1234567890 {
///       set fenced4 { 10.77.0.100 }
///       map open4 { 10.77.0.100 : jump open_0a4d0064 }
///       set lease_1 { ip timeout 300ms }
///       chain input { ip daddr vmap @open4; ip daddr @fenced4 counter drop }
///       chain open_0a4d0064 { NOT-A-COPY goto lease_1 }
///       chain lease_1 { meta time < "…" meta protocol @lease_1 accept; return }
///     }
///
/// A table of the arp family has the same structure. A transaction rewrites only the lease, and
/// `PacketRenewal` extends it. The map does not point to the lease directly, because a saved
/// ruleset fails to load on top of a map that has another value for the same key.
struct FenceRules {
  /// The sets of all addresses, and of those with the full fence.
  static let fenced = "fenced"
  static let full = "full"
  static let open = "open"

  /// Matches every packet as installed, but none after nft(8) has listed and reloaded the rule.
  ///
  /// The kernel compares bytes, and no packet's length sorts before these. nft lists them as a
  /// little-endian number, `meta length >= 16777216`, and loads that as a numeric comparison.
  static let unlessReloadedRule: [NFTablesExpression] = [
    .load(.length), .compare(.atLeast, [0, 0, 0, 1]),
  ]
  static let unlessReloadedRuleComment = "any length matches, except in a reloaded copy"

  static let loopback = ByteOrder.host(UInt16(772))  // ARPHRD_LOOPBACK
  private static let bridge = Array("bridge".utf8) + [UInt8](repeating: 0, count: 10)

  let inet: NFTable
  let arp: NFTable

  init(of owner: GuardID) {
    inet = NFTable(family: .inet, name: owner.table)
    arp = NFTable(family: .arp, name: owner.table)
  }

  var tables: [NFTable] { [inet, arp] }

  private func tables(for family: IPAddress.Family) -> [NFTable] { family == .v4 ? tables : [inet] }

  // MARK: Tables

  func addTables(in batch: inout NFTablesBatch) {
    batch.table = arp
    batch.addTable()
    batch.addSet(IPAddress.Family.v4.set(Self.fenced), .plain, key: IPAddress.Family.v4.dataType)
    batch.addSet(IPAddress.Family.v4.set(Self.open), .verdictMap, key: IPAddress.Family.v4.dataType)
    batch.addChain(PacketRenewal.dispatchChain, at: .arpInput, priority: -500)
    batch.addChain("output", at: .arpOutput, priority: -500)
    // The sender's IP address is at offset 14 (RFC 826).
    addCheck(to: "output", [.load(.network, offset: 14, count: 4)], .v4, Self.fenced, in: &batch)

    batch.table = inet
    batch.addTable()
    for family in IPAddress.Family.both {
      batch.addSet(family.set(Self.fenced), .plain, key: family.dataType)
      batch.addSet(family.set(Self.full), .plain, key: family.dataType)
      batch.addSet(family.set(Self.open), .verdictMap, key: family.dataType)
    }
    addLightFence(in: &batch)
    addFullFence(in: &batch)
  }

  /// Adds the input and output checks that apply to every fenced address. They also block neighbor
  /// advertisements, whose source is the advertised address.
  private func addLightFence(in batch: inout NFTablesBatch) {
    addHook("input", .input, priority: -500, exceptLoopback: .inputType, in: &batch)
    addHook("output", .output, priority: -500, exceptLoopback: .outputType, in: &batch)
    for family in IPAddress.Family.both {
      addCheck(to: "input", family.loadDestination, family, Self.fenced, in: &batch)
      addCheck(to: "output", family.loadSource, family, Self.fenced, in: &batch)
    }
  }

  /// Checks packets before and after all NAT, including that of other programs.
  ///
  /// With br_netfilter, other hosts' bridged packets pass these hooks too, and prerouting cannot
  /// distinguish them. It therefore only exempts a bridge's packets from NAT. Those that are not
  /// bridged then reach input, or postrouting with an input interface, and are dropped there.
  private func addFullFence(in batch: inout NFTablesBatch) {
    batch.addChain("closed_in")
    batch.addRule(
      to: "closed_in", [.load(.inputKind), .compare(.equal, Self.bridge), .untrack, .accept])
    batch.addRule(to: "closed_in", [.count, .drop])
    let routed: [NFTablesExpression] = [.load(.inputIndex), .compare(.unequal, [0, 0, 0, 0])]
    batch.addChain("closed_out")
    batch.addRule(to: "closed_out", routed, [.count, .drop])
    batch.addRule(to: "closed_out", [.load(.outputKind), .compare(.equal, Self.bridge), .accept])
    batch.addRule(to: "closed_out", [.count, .drop])

    batch.addChain(PacketRenewal.dispatchChain)
    addHook(
      "prerouting", .prerouting, priority: -500, exceptLoopback: .inputType,
      then: .go(to: PacketRenewal.dispatchChain), in: &batch)
    addHook("postrouting", .postrouting, priority: 500, exceptLoopback: .outputType, in: &batch)
    for family in IPAddress.Family.both {
      addCheck(
        to: "prerouting", family.loadDestination, family, Self.full,
        ifClosed: [.go(to: "closed_in")], in: &batch)
      // The light fence needs this too. A packet from the address's own segment comes from a stale
      // neighbor entry, and another program's DNAT, such as Docker's, would serve it.
      batch.addRule(
        to: "prerouting", family.loadDestination, [.member(of: family.set(Self.fenced))],
        [.loadReturnRoute, .compare(.unequal, [0, 0, 0, 0]), .go(to: "closed_in")])
      addCheck(
        to: "postrouting", family.loadSource, family, Self.full,
        ifClosed: [.go(to: "closed_out")], in: &batch)
      // Direct mode forwards packets without changing their destination.
      batch.addRule(
        to: "postrouting", routed, family.loadDestination, [.dispatch(by: family.set(Self.open))])
      // This host's own neighbor solicitations also have an input interface, but unlike any routed
      // packet they have a hop limit of 255.
      let exceptNDP: [NFTablesExpression] =
        family == .v4 ? [] : [.load(.network, offset: 7, count: 1), .compare(.unequal, [255])]
      batch.addRule(
        to: "postrouting", routed, family.loadDestination, [.member(of: family.set(Self.full))],
        exceptNDP, [.count, .drop])
    }
  }

  private func addHook(
    _ chain: String, _ hook: NFTablesBatch.Hook, priority: Int32,
    exceptLoopback interfaceType: NFTablesExpression.MetaKey,
    then verdict: NFTablesExpression = .accept, in batch: inout NFTablesBatch
  ) {
    batch.addChain(chain, at: hook, priority: priority)
    batch.addRule(to: chain, [.load(interfaceType), .compare(.equal, Self.loopback), verdict])
  }

  private func addCheck(
    to chain: String, _ loadAddress: [NFTablesExpression], _ family: IPAddress.Family,
    _ set: String, ifClosed action: [NFTablesExpression] = [.count, .drop],
    in batch: inout NFTablesBatch
  ) {
    batch.addRule(to: chain, loadAddress, [.dispatch(by: family.set(Self.open))])
    batch.addRule(to: chain, loadAddress, [.member(of: family.set(set))], action)
  }

  /// Changes the members of `fenced` or `full`.
  func update(
    _ set: String, from old: Set<IPAddress>, to new: Set<IPAddress>, in batch: inout NFTablesBatch
  ) {
    let (added, removed) = (new.subtracting(old), old.subtracting(new))
    for family in IPAddress.Family.both {
      func elements(_ addresses: Set<IPAddress>) -> [NFTablesBatch.Element] {
        addresses.compactMap { $0.family == family ? .init(key: $0.bytes) : nil }
      }
      for table in set == Self.full ? [inet] : tables(for: family) {
        batch.table = table
        batch.add(elements(added), to: family.set(set))
        batch.delete(elements(removed), from: family.set(set))
      }
    }
  }

  // MARK: Leases

  func setLease(
    _ lease: Int, to deadlines: FenceDeadlines, renewal: PacketRenewal? = nil, isNew: Bool,
    in batch: inout NFTablesBatch
  ) {
    let name = Self.name(of: lease)
    for table in tables {
      batch.table = table
      if isNew {
        batch.addSet(name, .expiring, key: (10, 2))  // ether_type
        batch.addChain(name)
      }
      // The set is only a timer: until it expires, it contains every packet's Ethernet type.
      let types: [[UInt8]] =
        table.family == .arp ? [[0x08, 0x06]] : [[0x08, 0x00], [0x86, 0xdd]]
      batch.refill(name, with: types, milliseconds: deadlines.timeout)
      batch.flush(chain: name)
      renewal?.add(acceptingIn: name, in: &batch)
      batch.addRule(
        to: name,
        [
          .load(.wallClock), .hostToNetwork,
          .compare(.less, ByteOrder.network(deadlines.wallDeadline)), .load(.protocolNumber),
          .member(of: name), .accept,
        ])
      // Loading a saved ruleset appends its own deadline, which must be unreachable.
      batch.addRule(to: name, [.leaveChain])
    }
  }

  func setRenewals(
    _ renewals: [PacketRenewal], deleting old: PacketRenewal?, in batch: inout NFTablesBatch
  ) {
    for table in tables {
      batch.table = table
      batch.flush(chain: PacketRenewal.dispatchChain)
      for renewal in renewals { renewal.addDispatch(in: &batch) }
      old?.delete(in: &batch)
    }
  }

  func deleteLease(_ lease: Int, in batch: inout NFTablesBatch) {
    for table in tables {
      batch.table = table
      batch.delete(chain: Self.name(of: lease))
      batch.delete(set: Self.name(of: lease))
    }
  }

  /// Makes the address's fence follow a lease, or closes it if `lease` is nil.
  func assign(_ address: IPAddress, to lease: Int?, hadLease: Bool, in batch: inout NFTablesBatch) {
    let (chain, map) = ("open_" + address.hexadecimal, address.family.set(Self.open))
    let element = NFTablesBatch.Element(key: address.bytes, chain: chain)
    for table in tables(for: address.family) {
      batch.table = table
      guard let lease else {
        batch.delete([element], from: map)
        batch.delete(chain: chain)
        continue
      }
      if hadLease { batch.flush(chain: chain) } else { batch.addChain(chain) }
      batch.addRule(
        to: chain, Self.unlessReloadedRule, [.go(to: Self.name(of: lease))],
        comment: Self.unlessReloadedRuleComment)
      if !hadLease { batch.add([element], to: map) }
    }
  }

  private static func name(of lease: Int) -> String { "lease_\(lease)" }
}
