import Glibc

/// A table of iptables-legacy (linux/netfilter_ipv4/ip_tables.h, netfilter_ipv6/ip6_tables.h).
struct LegacyIPTable {
  let table: FirewallRuleset.Table
  /// `struct ipt_getinfo`: the name, a bitmap of hooks, the offsets of their first rules and of
  /// their policies, the number of entries, and their size.
  var info: [UInt8]
  var entries: ArraySlice<UInt8>

  static let priorities: [String: Int32] = [
    "raw": -300, "mangle": -150, "nat": -100, "filter": 0, "security": 50,
  ]

  /// The tables in use. Querying any other would load its module and create it.
  static func existing() -> [FirewallRuleset.Table] {
    [FirewallRuleset.Family.ip, .ip6].flatMap { family in
      (SystemFileReader.read("/proc/thread-self/net/\(family)_tables_names") ?? "")
        .split(separator: "\n").map { .init(family: family, name: String($0), handle: nil) }
    }
  }

  /// Nil if the table is too large, or was replaced between the two queries.
  static func read(_ table: FirewallRuleset.Table) throws(NetworkError) -> LegacyIPTable? {
    let operation = "read the iptables-legacy table \(table.name)"
    let (domain, level) = table.family == .ip ? (AF_INET, IPPROTO_IP) : (AF_INET6, IPPROTO_IPV6)
    let descriptor = socket(domain, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    if descriptor < 0, errno == EAFNOSUPPORT { return nil }
    guard descriptor >= 0 else { throw .system(operation, errno) }
    defer { close(descriptor) }
    func query(_ option: Int32, header: Int, size: UInt32) throws(NetworkError) -> [UInt8]? {
      var bytes = [UInt8](repeating: 0, count: header + Int(size))
      let name = table.name.utf8.prefix(31)
      bytes.replaceSubrange(0..<name.count, with: name)
      bytes.replaceSubrange(32..<36, with: ByteOrder.host(size))
      var length = socklen_t(bytes.count)
      if getsockopt(descriptor, Int32(level), option, &bytes, &length) == 0 { return bytes }
      guard errno == EAGAIN else { throw .system(operation, errno) }
      return nil
    }
    // IPT_SO_GET_INFO, IPT_SO_GET_ENTRIES, and the first again: its offsets must fit the entries.
    guard let info = try query(64, header: 84, size: 0),
      let count: UInt32 = ByteOrder.host(info[...], at: 76), count <= Limits.Firewall.objectSize,
      let size: UInt32 = ByteOrder.host(info[...], at: 80),
      size <= Limits.Firewall.legacyTableBytes,
      let entries = try query(65, header: 40, size: size),
      try query(64, header: 84, size: 0) == info
    else { return nil }
    return LegacyIPTable(table: table, info: info, entries: entries.dropFirst(40))
  }

  /// Nil if the table is malformed.
  func parse(key: (FirewallReference) -> Int) -> FirewallRuleset? {
    func word(_ offset: Int) -> Int { Int(ByteOrder.host(info[...], at: offset) ?? UInt32(0)) }
    guard let priority = Self.priorities[table.name] else { return nil }
    let hooks = FirewallRuleset.Hook.allCases.filter { word(32) >> $0.rawValue & 1 != 0 }
    let (offsetsAt, matchesAt) = table.family == .ip ? (88, 112) : (140, 168)
    var ruleset = FirewallRuleset()
    var (offset, current) = (0, 0)
    while offset < entries.count {
      let entry = entries.dropFirst(offset)
      let (targetAt, size) = (Self.short(entry, offsetsAt), Self.short(entry, offsetsAt + 2))
      guard matchesAt <= targetAt, targetAt + 36 <= size, size <= entry.count else { return nil }
      defer { offset += size }
      if let hook = hooks.first(where: { word(36 + 4 * $0.rawValue) == offset }) {
        current = key(.legacyChain(offset: offset))
        ruleset.chains[current] = .init(name: hook.iptablesName)
      }
      let target = entry.prefix(size).dropFirst(targetAt)
      // An ERROR target holds the name of the user-defined chain that follows it.
      if Self.name(target, 2) == "ERROR" {
        current = key(.legacyChain(offset: offset + size))
        ruleset.chains[current] = .init(name: Self.name(target, 32))
        continue
      }
      let action = action(of: target, in: entry, next: offset + size, key: key)
      if let hook = hooks.first(where: { word(56 + 4 * $0.rawValue) == offset }) {
        ruleset.baseChains.append(
          .init(
            table: table, name: hook.iptablesName, key: current, hook: hook, priority: priority,
            isNAT: table.name == "nat", dropsByDefault: action == .drop))
      } else {
        let conditions = header(entry) + Self.matches(entry.prefix(targetAt).dropFirst(matchesAt))
        ruleset.chains[current]?.rules.append(.init(conditions: conditions, action: action))
      }
    }
    return ruleset
  }

  private func flags(of entry: ArraySlice<UInt8>) -> (options: UInt8, inversions: UInt8) {
    let index = entry.startIndex + (table.family == .ip ? 82 : 131)
    return (entry[index], entry[index + 1])
  }

  private func action(
    of target: ArraySlice<UInt8>, in entry: ArraySlice<UInt8>, next: Int,
    key: (FirewallReference) -> Int
  ) -> FirewallRule.Action {
    let name = Self.name(target, 2)
    guard name.isEmpty, let verdict: Int32 = ByteOrder.host(target, at: 32) else {
      return XTablesParser.action(ofTarget: name)
    }
    switch Int(verdict) {
    case -1: return .drop
    case -2: return .accept
    case -5: return .return
    case ..<0: return .divert
    case next: return .next
    case let offset:
      let chain = key(.legacyChain(offset: offset))
      let isGoto = flags(of: entry).options & (table.family == .ip ? 2 : 4) != 0
      return isGoto ? .goto(chain) : .jump(chain)
    }
  }

  /// `struct ipt_ip`: two addresses, their masks, two interfaces, their masks, and a protocol.
  private func header(_ entry: ArraySlice<UInt8>) -> [FirewallRule.Condition] {
    let (source, length) = table.family == .ip ? (12, 4) : (8, 16)
    let (options, inversions) = flags(of: entry)
    var conditions: [FirewallRule.Condition] = []
    func add(_ field: FirewallRule.Field, at offset: Int, length: Int, inversion: UInt8) {
      let value = UInt128(leading: entry.dropFirst(offset))
      let mask = UInt128(leading: entry.dropFirst(offset + 2 * length).prefix(length))
      guard mask != 0 || inversions & inversion != 0 else { return }
      conditions.append(.equal(field, value, mask: mask).inverted(if: inversions & inversion != 0))
    }
    add(.networkHeader(offset: source), at: 0, length: length, inversion: 0x8)
    add(.networkHeader(offset: source + length), at: length, length: length, inversion: 0x10)
    add(.inputName, at: 4 * length, length: 16, inversion: 0x1)
    add(.outputName, at: 4 * length + 16, length: 16, inversion: 0x2)
    let number = UInt8(truncatingIfNeeded: Self.short(entry, 4 * length + 64))
    if number != 0 {
      conditions.append(
        .equal(.transportProtocol, .byte(number)).inverted(if: inversions & 0x40 != 0))
    }
    if table.family == .ip, options & 1 != 0 { conditions.append(.unknown) }  // IPT_F_FRAG
    return conditions
  }

  /// Each `struct xt_entry_match` has a size, a name, a revision and options.
  private static func matches(_ bytes: ArraySlice<UInt8>) -> [FirewallRule.Condition] {
    var rest = bytes
    var conditions: [FirewallRule.Condition] = []
    while !rest.isEmpty {
      let size = short(rest, 0)
      guard size >= 32, size <= rest.count else { return [.unknown] }
      conditions += XTablesParser(rest.prefix(size).dropFirst(32))
        .conditions(ofMatch: name(rest, 2), revision: Int(rest[rest.startIndex + 31]))
      rest = rest.dropFirst(size)
    }
    return conditions
  }

  private static func short(_ bytes: ArraySlice<UInt8>, _ offset: Int) -> Int {
    Int(ByteOrder.host(bytes, at: offset) ?? UInt16(0))
  }

  private static func name(_ bytes: ArraySlice<UInt8>, _ offset: Int) -> String {
    String(decoding: bytes.dropFirst(offset).prefix(29).prefix { $0 != 0 }, as: UTF8.self)
  }
}
