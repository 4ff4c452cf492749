/// Changes to one table of nf_tables that take effect together or not at all
/// (linux/netfilter/nfnetlink.h, linux/netfilter/nf_tables.h).
struct NFTablesBatch {
  /// The netdev hook of a chain (linux/netfilter.h, `enum nf_dev_hooks`).
  enum Hook: UInt32 {
    case ingress = 0
    case egress = 1  // kernel 5.16
  }

  let table: String
  let family: UInt8
  /// How many rules the batch adds.
  private(set) var ruleCount = 0
  private var body: [NetlinkMessage] = []

  /// - Parameter family: an NFPROTO_ number; netdev by default.
  init(_ table: String, family: UInt8 = 5) { (self.table, self.family) = (table, family) }

  /// What to send: NFNL_MSG_BATCH_BEGIN (16), the changes, NFNL_MSG_BATCH_END (17).
  var messages: [NetlinkMessage] {
    // struct nfgenmsg: family, version 0, and the subsystem, NFNL_SUBSYS_NFTABLES.
    let header: [UInt8] = [0, 0] + ByteOrder.network(UInt16(10))
    return [NetlinkMessage(16, [], header: header)] + body
      + [NetlinkMessage(17, [], header: header)]
  }

  /// Adds the table (NFT_MSG_NEWTABLE). NLM_F_EXCL is not set, so an existing table is left
  /// unchanged.
  ///
  /// Never set the table's `owner` flag. The kernel would then delete the table when the netlink
  /// socket closes, and nothing would block the address's traffic.
  mutating func addTable() {
    change(0, .create)
  }

  /// Deletes the table and its contents (NFT_MSG_DELTABLE).
  mutating func deleteTable() {
    change(2, [])
  }

  /// Adds a set whose elements are `keyLength` bytes long and can have timeouts (NFT_MSG_NEWSET).
  /// `id` must be unique within the batch.
  mutating func addSet(_ name: String, id: UInt32, keyType: UInt32, keyLength: Int) {
    change(9, .create) {
      $0.attribute(2, name)
      $0.attribute(3, ByteOrder.network(UInt32(0x10)))  // NFTA_SET_FLAGS: NFT_SET_TIMEOUT
      $0.attribute(4, ByteOrder.network(keyType))
      $0.attribute(5, ByteOrder.network(UInt32(keyLength)))
      $0.attribute(10, ByteOrder.network(id))  // NFTA_SET_ID
    }
  }

  /// NFT_MSG_NEWCHAIN: a regular chain, reached only from other chains.
  mutating func addChain(_ name: String) {
    change(3, .create) {
      $0.attribute(3, name)
    }
  }

  /// NFT_MSG_NEWCHAIN: a base chain on these interfaces, with policy accept.
  mutating func addChain(_ name: String, at hook: Hook, of interfaces: [String]) {
    change(3, .create) {
      $0.attribute(3, name)
      $0.nest(4) {
        $0.attribute(1, ByteOrder.network(hook.rawValue))
        // Run before the other chains on this hook (nft(8) priority `filter` is 0).
        $0.attribute(2, ByteOrder.network(Int32(-500)))
        $0.nest(4) { devices in  // NFTA_HOOK_DEVS, kernel 5.5
          for interface in interfaces { devices.attribute(1, interface) }
        }
      }
      $0.attribute(5, ByteOrder.network(UInt32(1)))  // NFTA_CHAIN_POLICY: NF_ACCEPT
      $0.attribute(7, "filter")
    }
  }

  /// Adds a base chain of type `filter` or `nat` at an IP hook (NFT_MSG_NEWCHAIN, `enum
  /// nf_inet_hooks`).
  mutating func addChain(_ name: String, type: String, hook: UInt32, priority: Int32) {
    change(3, .create) {
      $0.attribute(3, name)
      $0.nest(4) {
        $0.attribute(1, ByteOrder.network(hook))
        $0.attribute(2, ByteOrder.network(priority))
      }
      $0.attribute(7, type)
    }
  }

  /// Adds a map from each index of `values` to its value (NFT_MSG_NEWSET, NFT_MSG_NEWSETELEM). All
  /// values must have the same length.
  mutating func addMap(_ name: String, id: UInt32, valueType: UInt32, _ values: [[UInt8]]) {
    change(9, .create) {
      $0.attribute(2, name)
      $0.attribute(3, ByteOrder.network(UInt32(0x8)))  // NFTA_SET_FLAGS: NFT_SET_MAP
      $0.attribute(4, ByteOrder.network(UInt32(19)))  // key type `mark`: a host-order integer
      $0.attribute(5, ByteOrder.network(UInt32(4)))
      $0.attribute(6, ByteOrder.network(valueType))
      $0.attribute(7, ByteOrder.network(UInt32(values.first?.count ?? 0)))
      $0.attribute(10, ByteOrder.network(id))
    }
    change(12, .create) {
      $0.attribute(2, name)
      $0.nest(3) { list in
        for (key, value) in values.enumerated() {
          list.nest(1) { element in
            element.nest(1) { $0.attribute(1, ByteOrder.host(UInt32(key))) }
            element.nest(2) { $0.attribute(1, value) }
          }
        }
      }
    }
  }

  /// Appends a rule to the chain (NFT_MSG_NEWRULE).
  mutating func addRule(to chain: String, _ expressions: [NFTablesExpression]) {
    ruleCount += 1
    change(6, [.create, .append]) {
      $0.attribute(2, chain)
      $0.nest(4) { list in
        for expression in expressions { expression.write(into: &list) }
      }
    }
  }

  /// NFT_MSG_DELRULE without a handle: deletes all rules of the chain, if any.
  mutating func flush(chain: String) {
    change(8, []) {
      $0.attribute(2, chain)
    }
  }

  /// NFT_MSG_NEWSETELEM with a timeout in milliseconds.
  mutating func addElement(_ key: [UInt8], to set: String, timeout: UInt64) {
    change(12, .create) {
      $0.attribute(2, set)
      $0.nest(3) {
        $0.nest(1) { element in
          element.nest(1) { $0.attribute(1, key) }
          element.attribute(4, ByteOrder.network(timeout))
        }
      }
    }
  }

  /// NFT_MSG_DELSETELEM without elements: empties the set.
  mutating func flush(set: String) {
    change(14, []) {
      $0.attribute(2, set)
    }
  }

  private mutating func change(
    _ type: UInt16, _ flags: NetlinkMessage.Flags,
    _ attributes: (inout NetlinkMessage) -> Void = { _ in }
  ) {
    // The upper byte of the message type is the subsystem, NFNL_SUBSYS_NFTABLES (10). The header is
    // a `struct nfgenmsg`: the family, version 0 and resource ID 0.
    var message = NetlinkMessage(
      10 << 8 | type, flags.union(.acknowledge), header: [family, 0, 0, 0])
    message.attribute(1, table)  // NFTA_{TABLE_NAME, SET_TABLE, CHAIN_TABLE, RULE_TABLE, …}
    attributes(&message)
    body.append(message)
  }
}
