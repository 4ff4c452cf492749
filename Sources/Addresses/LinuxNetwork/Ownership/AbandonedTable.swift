import Glibc
import NetworkTypes

/// A dead guard's `inet` table, with the addresses that its load balancers use.
struct AbandonedTable {
  private typealias Member = (set: String, address: IPAddress, element: NFTablesBatch.Element)

  private static let balancerSets =
    LoadBalancerDispatch.Stage.allCases.map(\.rawValue)
    + [DirectHooks.portSet, DirectHooks.addressSet]

  let table: NFTable
  private let socket: NetlinkSocket
  private let balancers: [Member]

  init(_ table: NFTable, by socket: NetlinkSocket) throws(NetworkError) {
    (self.table, self.socket) = (table, socket)
    balancers = try Self.members(of: Self.balancerSets, in: table, by: socket)
  }

  /// The service and source addresses of its load balancers.
  var balanced: Set<IPAddress> { Set(balancers.map(\.address)) }

  /// Gives the addresses the full fence, which they lack if they were pinned.
  func fence(_ addresses: Set<IPAddress>) throws(NetworkError) {
    var batch = NFTablesBatch(table)
    for address in addresses {
      batch.add([.init(key: address.bytes)], to: address.family.set(FenceRules.full))
    }
    try commit(batch)
  }

  /// Removes the fences of the selected addresses, here and in the `arp` table.
  func liftFences(where isSelected: (IPAddress) -> Bool) throws(NetworkError) {
    for table in [table, NFTable(family: .arp, name: table.name)] {
      let fences = try Self.members(
        of: [FenceRules.fenced, FenceRules.full], in: table, by: socket)
      try delete(fences.filter { isSelected($0.address) }, from: table)
    }
  }

  /// Leaves nothing in effect but the load balancers of `addresses`.
  func reduce(to addresses: Set<IPAddress>) throws(NetworkError) {
    try delete(balancers.filter { !addresses.contains($0.address) }, from: table)
    try liftFences { _ in true }
    try delete(Self.members(of: [SYNBlockRules.set], in: table, by: socket), from: table)
  }

  private func delete(_ members: [Member], from table: NFTable) throws(NetworkError) {
    for (set, members) in Dictionary(grouping: members, by: \.set) {
      var batch = NFTablesBatch(table)
      batch.delete(members.map(\.element), from: set)
      try commit(batch)
    }
  }

  private func commit(_ batch: NFTablesBatch) throws(NetworkError) {
    guard batch.byteCount > 0 else { return }
    try socket.request(batch.messages, "update the stale nftables table \(batch.table)")
  }

  /// The key of each of these sets begins with an address.
  private static func members(of sets: [String], in table: NFTable, by socket: NetlinkSocket)
    throws(NetworkError) -> [Member]
  {
    var members: [Member] = []
    for family in IPAddress.Family.both {
      for set in sets.map(family.set) {
        do {
          members += try table.elements(of: set, by: socket).compactMap { element in
            IPAddress(bytes: element.key.prefix(family.byteCount)).map { (set, $0, element) }
          }
        } catch .refused(_, ENOENT) {
          // A table has only the sets that its guard needed.
        }
      }
    }
    return members
  }
}
