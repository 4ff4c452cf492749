/// What this process has put into a table, for comparison with the kernel when notifications about
/// other programs' changes were lost.
struct NFTableInventory {
  enum Change {
    case emptyChain(String)
    case deleteChain(String)
    case addRule(chain: String)
    case addSet(String)
    case deleteSet(String)
    case addElements([NFTablesBatch.Element], set: String)
    case deleteElements([NFTablesBatch.Element], set: String)
    case deleteTable
  }

  /// User data (type, length, value) on each of our rules. nft(8) neither lists nor creates this
  /// type, so a replaced or reloaded rule lacks it.
  static let ruleTag: [UInt8] = [0x51, 1, 0]

  private var ruleCounts: [String: Int] = [:]
  /// Omits sets with timeouts, whose elements expire, and anonymous ones, which are immutable.
  private var sets: [String: Set<NFTablesBatch.Element>] = [:]

  mutating func apply(_ change: Change) {
    switch change {
    case .emptyChain(let name): ruleCounts[name] = 0
    case .deleteChain(let name): ruleCounts[name] = nil
    case .addRule(let chain): ruleCounts[chain]? += 1
    case .addSet(let name): sets[name] = []
    case .deleteSet(let name): sets[name] = nil
    case .addElements(let elements, let set): sets[set]?.formUnion(elements)
    case .deleteElements(let elements, let set):
      for element in elements { sets[set]?.remove(element) }
    case .deleteTable: self = NFTableInventory()
    }
  }

  func matches(_ table: NFTable, by socket: NetlinkSocket) throws(NetworkError) -> Bool {
    guard let header = try table.list(.tables, by: socket).first else { return ruleCounts.isEmpty }
    guard header[number: 2] == 0 else { return false }  // NFTA_TABLE_FLAGS, such as dormant
    var counts: [String: Int] = [:]
    for chain in try table.list(.chains, by: socket) {
      guard chain[number: 5] != 0 else { return false }  // NFTA_CHAIN_POLICY is NF_DROP
      counts[chain[text: 3] ?? ""] = 0
    }
    for rule in try table.list(.rules, by: socket) {
      guard rule[payload: 7]?.starts(with: Self.ruleTag) == true else { return false }
      counts[rule[text: 2] ?? "", default: 0] += 1
    }
    guard counts == ruleCounts else { return false }
    for (name, elements) in sets {
      guard try Set(table.elements(of: name, by: socket)) == elements else { return false }
    }
    return true
  }
}
