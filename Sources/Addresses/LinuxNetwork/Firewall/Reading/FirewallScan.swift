/// Reads the base chains of other programs, and all that they refer to, in short steps.
final class FirewallScan {
  typealias Table = FirewallRuleset.Table

  struct Object: Hashable {
    let table: Table
    let reference: FirewallReference
  }

  private enum Task {
    case listTables
    case listChains(FirewallRuleset.Family)
    case guessBaseChains(Table)
    case readLegacy(Table)
    case readBaseChains
    case limitToNAT
    case read(Object)
  }

  private enum Dump {
    case tables, chains
    case rules(Object, FirewallRuleset.Chain)
    case elements(Object, NFTablesSetParser)
  }

  private(set) var ruleset = FirewallRuleset()
  /// Sets that were too large. The next scan skips them, because cancelling a dump is slow.
  private(set) var oversized: Set<Object> = []
  private let skipped: Set<Object>
  private let reader: NFTablesReader
  private let generation: Int?
  private var hasher = Hasher()
  /// A stack, so that everything a base chain refers to is read before the next base chain.
  private var tasks: [Task]
  private var dump: Dump?
  private var dumpedCount = 0
  private var tables: [(table: Table, objectCount: Int)] = []
  private var keys: [Object: Int] = [:]
  private var allowance = Limits.Firewall.scanSize

  init(_ reader: NFTablesReader, skipping skipped: Set<Object>) throws(NetworkError) {
    (self.reader, self.skipped) = (reader, skipped)
    generation = try reader.generation()
    tasks = [.readBaseChains] + LegacyIPTable.existing().map(Task.readLegacy)
    if generation != nil { tasks.append(.listTables) }
  }

  var isFinished: Bool { dump == nil && tasks.isEmpty }
  /// Equal for scans that read the same rules, whatever their counters.
  var digest: Int { hasher.finalize() }

  /// Whether no transaction, not even one of Quoin's, has been committed since the scan began.
  func isAtomic() throws(NetworkError) -> Bool { try reader.generation() == generation }

  func step() throws(NetworkError) {
    if let dump = dump.take() { return receive(try reader.continueDump(), for: dump) }
    switch tasks.popLast() {
    case nil: break
    case .listTables: try start(.tables, NFTablesReader.query(.table, .dump))
    case .listChains(let family):
      try start(.chains, NFTablesReader.query(.chain, .dump, family: family))
    case .guessBaseChains(let table): try guessBaseChains(of: table)
    case .readLegacy(let table): try readLegacy(table)
    case .readBaseChains: scheduleBaseChains()
    case .limitToNAT: allowance = min(allowance, Limits.Firewall.natScanSize)
    case .read(let object): try read(object)
    }
  }

  private func start(_ dump: Dump, _ query: NetlinkMessage) throws(NetworkError) {
    try reader.startDump(query)
    (self.dump, dumpedCount) = (dump, 0)
  }

  private func receive(_ replies: [NetlinkReply], for current: Dump) {
    dumpedCount += replies.count
    let continues = reader.isDumping && dumpedCount <= Limits.Firewall.listSize
    switch current {
    case .tables:
      replies.forEach(addTable)
      if continues { dump = current } else { scheduleChainLists() }
    case .chains:
      for reply in replies {
        let chain = NFTablesAttributes(reply)
        let (family, name) = (reply.payload.first, chain.text(1))
        let owner = tables.first { $0.table.family.rawValue == family && $0.table.name == name }
        if let owner { addIfBaseChain(chain, in: owner.table) }
      }
      if continues { dump = current }
    case .rules(let object, var chain):
      let rules = replies.map {
        NFTablesRuleParser.parse(NFTablesAttributes($0)) { follow($0, in: object.table) }
      }
      allowance -= rules.count
      for rule in rules { hasher.combine(rule) }
      chain.rules += rules.filter { $0.action != .next }
      if continues { dump = .rules(object, chain) }
      if !reader.isDumping { ruleset.chains[key(of: object)] = chain }
    case .elements(let object, var parser):
      // NFTA_SET_ELEM_LIST_ELEMENTS
      let elements = replies.flatMap { NFTablesAttributes($0).list(3) }
      dumpedCount += elements.count - replies.count
      guard dumpedCount <= Limits.Firewall.objectSize else { return oversized.formUnion([object]) }
      allowance -= elements.count
      for element in elements { parser.add(element) { follow($0, in: object.table) } }
      guard !continues else {
        dump = .elements(object, parser)
        return
      }
      ruleset.sets[key(of: object)] = parser.elements
      hasher.combine(ruleset.sets[key(of: object)])
    }
  }

  // MARK: Finding the base chains

  /// NFTA_TABLE_NAME, FLAGS (1 is dormant), USE and HANDLE.
  private func addTable(_ reply: NetlinkReply) {
    guard let family = reply.payload.first.flatMap(FirewallRuleset.Family.init) else { return }
    let table = NFTablesAttributes(reply)
    guard !table.text(1).hasPrefix("quoin"), !table.hasFlag(1, in: 2) else { return }
    let handle: UInt64 = ByteOrder.network(table[4] ?? [], at: 0) ?? 0
    tables.append(
      (Table(family: family, name: table.text(1), handle: handle), table.number(3) ?? 0))
  }

  private func scheduleChainLists() {
    for family in FirewallRuleset.Family.allCases {
      let members = tables.filter { $0.table.family == family }
      if members.reduce(0, { $0 + $1.objectCount }) > Limits.Firewall.objectSize {
        tasks += members.map { .guessBaseChains($0.table) }
      } else if !members.isEmpty {
        tasks.append(.listChains(family))
      }
    }
  }

  /// The kernel can only list all chains of a family. Where there are too many, this tries the
  /// names used by iptables, the nftables examples and firewalld.
  private func guessBaseChains(of table: Table) throws(NetworkError) {
    for hook in FirewallRuleset.Hook.allCases where allowance > 0 {
      for name in [hook.iptablesName, "\(hook)", "filter_\(hook.iptablesName)"] {
        allowance -= 1
        let chain = try reader.get(NFTablesReader.query(.chain, of: name, in: table))
        if let chain { addIfBaseChain(chain, in: table) }
      }
    }
  }

  /// NFTA_CHAIN_NAME (3), HOOK (4), POLICY (5) and TYPE (7).
  private func addIfBaseChain(_ chain: NFTablesAttributes, in table: Table) {
    guard let hook = chain.nested(4).number(1).flatMap(FirewallRuleset.Hook.init),
      let priority = chain.nested(4).number(2)
    else { return }
    add(
      .init(
        table: table, name: chain.text(3),
        key: key(of: Object(table: table, reference: .chain(chain.text(3)))), hook: hook,
        priority: Int32(priority), isNAT: chain.text(7) == "nat",
        dropsByDefault: chain.number(5) == 0))
  }

  private func add(_ chain: FirewallRuleset.BaseChain) {
    // Source NAT changes only the client's address, which is unknown anyway.
    guard !chain.isNAT || chain.hook == .prerouting else { return }
    var chain = chain
    // Whatever its priority, a NAT chain runs within the NAT hook and sees untranslated packets.
    if chain.isNAT { chain.priority = HypotheticalPacket.priorities.dnat - 1 }
    hasher.combine(chain)
    ruleset.baseChains.append(chain)
  }

  /// The forward hook is read first and NAT last, in case the allowance runs out.
  private func scheduleBaseChains() {
    ruleset.baseChains.sort { $0.priority < $1.priority }
    func schedule(_ isIncluded: (FirewallRuleset.BaseChain) -> Bool) {
      tasks += ruleset.baseChains.filter { $0.table.handle != nil && isIncluded($0) }
        .map { .read(Object(table: $0.table, reference: .chain($0.name))) }
    }
    schedule(\.isNAT)
    tasks.append(.limitToNAT)
    schedule { !$0.isNAT && $0.hook != .forward }
    schedule { $0.hook == .forward }
  }

  // MARK: Reading chains and sets

  private func key(of object: Object) -> Int {
    let key = keys[object] ?? keys.count
    keys[object] = key
    return key
  }

  private func follow(_ reference: FirewallReference, in table: Table) -> Int {
    let object = Object(table: table, reference: reference)
    if keys[object] == nil { tasks.append(.read(object)) }
    return key(of: object)
  }

  private func read(_ object: Object) throws(NetworkError) {
    guard !skipped.contains(object) else { return oversized.formUnion([object]) }
    guard allowance > 0 else { return }
    allowance -= 1
    let table = object.table
    switch object.reference {
    case .legacyChain: return
    case .chain(let name):
      // NFTA_CHAIN_USE counts the chain's rules and the jumps to it.
      guard let size = try reader.get(NFTablesReader.query(.chain, of: name, in: table))?.number(6),
        size <= min(allowance, Limits.Firewall.objectSize)
      else { return }
      let query = NFTablesReader.query(.rule, .dump, of: name, in: table)
      try start(.rules(object, .init(name: name)), query)
    case .set(let name, let lengths):
      // On recent kernels, NFTA_SET_COUNT reveals the size in advance.
      guard let set = try reader.get(NFTablesReader.query(.set, of: name, in: table)),
        set.number(20) ?? 0 <= Limits.Firewall.objectSize,
        let parser = NFTablesSetParser(set, fieldLengths: lengths)
      else { return }
      let query = NFTablesReader.query(.element, .dump, of: name, in: table)
      try start(.elements(object, parser), query)
    }
    hasher.combine(object)
  }

  private func readLegacy(_ table: Table) throws(NetworkError) {
    let parsed = try LegacyIPTable.read(table)?.parse {
      key(of: .init(table: table, reference: $0))
    }
    guard let parsed else { return }
    parsed.baseChains.forEach(add)
    hasher.combine(parsed.chains)
    ruleset.chains.merge(parsed.chains) { $1 }
  }
}
