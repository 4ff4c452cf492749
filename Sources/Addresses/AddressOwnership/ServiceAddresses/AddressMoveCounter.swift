package import ClientProtocol
internal import Determinism
package import NetworkTypes
internal import RaftTypes

/// Counts how often each service address has gone to another node while this process has run.
package struct AddressMoveCounter: Sendable {
  private var records = SortedMap<IPAddress, (holder: NodeID?, moves: UInt64)>()

  package init() {}

  /// - Parameter isReplay: whether the table is being rebuilt from the log, whose moves are old.
  package mutating func update(_ entries: [ServiceAddressEntry], isReplay: Bool) {
    let before = records
    records = SortedMap()
    for entry in entries {
      var record = before[entry.service.address] ?? (nil, 0)
      if let node = entry.hold?.node {
        if !isReplay, node != record.holder ?? node { record.moves += 1 }
        record.holder = node
      }
      records[entry.service.address] = record
    }
  }

  package subscript(address: IPAddress) -> UInt64 { records[address]?.moves ?? 0 }
}
