/// Changes to nf_tables that take effect together or not at all (linux/netfilter/nfnetlink.h,
/// linux/netfilter/nf_tables.h).
struct NFTablesBatch {
  /// An element of a set or, with a chain to jump to, of a verdict map.
  struct Element: Hashable {
    let key: [UInt8]
    var chain: String?
  }

  /// nft(8)'s number for a data type, which it needs to list a set, and the type's size in bytes.
  typealias DataType = (number: UInt32, length: Int)

  /// The raw values are the NFTA_SET_FLAGS.
  enum SetKind: UInt32 {
    case plain = 0
    case verdictMap = 0x8
    case expiring = 0x10
  }

  /// `enum nf_inet_hooks`, NF_ARP_IN and NF_ARP_OUT.
  struct Hook {
    static let prerouting = Hook(number: 0)
    static let input = Hook(number: 1)
    static let forward = Hook(number: 2)
    static let output = Hook(number: 3)
    static let postrouting = Hook(number: 4)
    static let arpInput = Hook(number: 0)
    static let arpOutput = Hook(number: 1)

    let number: UInt32
  }

  /// The kernel replaces `%d` by a free number.
  static let anonymousMap = "__map%d"

  /// The table to which the next changes apply.
  var table: NFTable
  private(set) var changes: [(table: NFTable, change: NFTableInventory.Change)] = []
  private(set) var byteCount = 0
  private var body: [NetlinkMessage] = []

  init(_ table: NFTable) { self.table = table }

  /// NFNL_MSG_BATCH_BEGIN (16), the changes, NFNL_MSG_BATCH_END (17). Only the last change requests
  /// an acknowledgement, because the kernel reports errors regardless.
  var messages: [NetlinkMessage] {
    // struct nfgenmsg: family, version 0, and the subsystem, NFNL_SUBSYS_NFTABLES.
    let header: [UInt8] = [0, 0] + ByteOrder.network(UInt16(10))
    var messages = [NetlinkMessage(16, [], header: header)] + body
    if !body.isEmpty { messages[body.count].requestAcknowledgement() }
    return messages + [NetlinkMessage(17, [], header: header)]
  }

  /// - Parameter isOwned: whether only this netlink socket can change the table, which the kernel
  ///   then deletes with the socket (Linux 5.12). A fence must outlast its process.
  mutating func addTable(isOwned: Bool = false) {
    append(0, .create) { if isOwned { $0.attribute(2, ByteOrder.network(UInt32(2))) } }
  }

  /// Deletes the table and its contents, if it exists.
  mutating func deleteTable(isOwned: Bool = false) {
    addTable(isOwned: isOwned)
    append(2, [], .deleteTable) { _ in }
  }

  // MARK: Chains and rules

  /// Adds a regular chain, reached only from other chains.
  mutating func addChain(_ name: String) {
    append(3, .create, .emptyChain(name)) { $0.attribute(3, name) }
  }

  /// Adds a base chain with the policy accept.
  mutating func addChain(_ name: String, type: String = "filter", at hook: Hook, priority: Int32) {
    append(3, .create, .emptyChain(name)) {
      $0.attribute(3, name)
      $0.nest(4) {
        $0.attribute(1, ByteOrder.network(hook.number))
        $0.attribute(2, ByteOrder.network(priority))
      }
      $0.attribute(7, type)
    }
  }

  /// Deletes a chain and its rules. Nothing may refer to it.
  mutating func delete(chain: String) {
    append(5, [], .deleteChain(chain)) { $0.attribute(3, chain) }
  }

  mutating func flush(chain: String) {
    append(8, [], .emptyChain(chain)) { $0.attribute(2, chain) }
  }

  /// NFT_MSG_DELSETELEM without elements: empties the set.
  mutating func flush(set: String) {
    append(14, []) { $0.attribute(2, set) }
  }

  mutating func addRule(to chain: String, _ parts: [NFTablesExpression]..., comment: String? = nil)
  {
    append(6, [.create, .append], .addRule(chain: chain)) {
      $0.attribute(2, chain)
      $0.nest(4) { list in
        for expression in parts.joined() { expression.write(into: &list) }
      }
      var userData = NFTableInventory.ruleTag
      if let text = comment?.utf8 { userData += [0, UInt8(text.count + 1)] + Array(text) + [0] }
      $0.attribute(7, userData)
    }
  }

  // MARK: Sets

  /// - Parameter counting: whether each element counts its packets. Ignored before Linux 5.7.
  mutating func addSet(_ name: String, _ kind: SetKind, key: DataType, counting: Bool = false) {
    let id = UInt32(body.count)
    append(9, .create, kind == .expiring ? nil : .addSet(name)) {
      Self.describeSet(name, id: id, flags: kind.rawValue, key: key, in: &$0)
      if kind == .verdictMap { $0.attribute(6, [0xff, 0xff, 0xff, 0]) }  // NFT_DATA_VERDICT
      if counting { $0.nest(17) { $0.attribute(1, "counter") } }  // NFTA_SET_EXPR
    }
  }

  /// Adds a set that rules fill, with up to `size` expiring elements.
  /// - Parameter meta: makes nft(8) list the type as `typeof meta …`, if its name would not load.
  mutating func addPacketSet(
    _ name: String, key: DataType, size: Int, milliseconds: UInt64,
    declaredAs meta: NFTablesExpression.MetaKey? = nil
  ) {
    let id = UInt32(body.count)
    append(9, .create) {
      Self.describeSet(name, id: id, flags: 0x30, key: key, in: &$0)  // NFT_SET_TIMEOUT, _EVAL
      $0.nest(9) { $0.attribute(1, ByteOrder.network(UInt32(size))) }
      $0.attribute(11, ByteOrder.network(milliseconds))
      guard let meta else { return }
      // NFTNL_UDATA_SET_KEYBYTEORDER, and _KEY_TYPEOF with EXPR_META and its key.
      func number(_ value: UInt32) -> [UInt8] { [0, 4] + ByteOrder.host(value) }
      $0.attribute(13, number(1) + [3, 14] + number(9) + [1, 6] + number(meta.rawValue))
    }
  }

  /// Adds an immutable map from each index of `values` to its value. It lives as long as the rule
  /// of this batch that uses the returned ID.
  mutating func addAnonymousMap(_ values: [[UInt8]], of type: DataType) -> UInt32 {
    let id = UInt32(body.count)
    append(9, .create) {
      // The flags are NFT_SET_ANONYMOUS, _CONSTANT and _MAP, and the key type is `integer`.
      Self.describeSet(Self.anonymousMap, id: id, flags: 0xb, key: (4, 4), in: &$0)
      $0.attribute(6, ByteOrder.network(type.number))
      $0.attribute(7, ByteOrder.network(UInt32(type.length)))
      $0.nest(9) { $0.attribute(1, ByteOrder.network(UInt32(values.count))) }
      // NFTNL_UDATA_SET_KEYBYTEORDER makes nft(8) list the keys in host byte order.
      $0.attribute(13, [0, 4] + ByteOrder.host(UInt32(1)))
    }
    appendElements(12, count: values.count, set: Self.anonymousMap, id: id) { index, element in
      element.nest(1) { $0.attribute(1, ByteOrder.host(UInt32(index))) }
      element.nest(2) { $0.attribute(1, values[index]) }
    }
    return id
  }

  mutating func delete(set: String) { append(11, [], .deleteSet(set)) { $0.attribute(2, set) } }

  mutating func add(_ elements: [Element], to set: String) {
    changes.append((table, .addElements(elements, set: set)))
    appendElements(12, count: elements.count, set: set) { index, element in
      element.nest(1) { $0.attribute(1, elements[index].key) }
      guard let chain = elements[index].chain else { return }
      element.nest(2) {
        $0.nest(2) { verdict in
          verdict.attribute(1, ByteOrder.network(Int32(-3)))  // NFT_JUMP
          verdict.attribute(2, chain)
        }
      }
    }
  }

  mutating func delete(_ elements: [Element], from set: String) {
    changes.append((table, .deleteElements(elements, set: set)))
    appendElements(14, count: elements.count, set: set) { index, element in
      element.nest(1) { $0.attribute(1, elements[index].key) }
    }
  }

  /// Flushes an expiring set and adds the keys. Adding alone would not restart their timeouts.
  mutating func refill(_ set: String, with keys: [[UInt8]], milliseconds: UInt64) {
    flush(set: set)
    appendElements(12, count: keys.count, set: set) { index, element in
      element.nest(1) { $0.attribute(1, keys[index]) }
      element.attribute(4, ByteOrder.network(milliseconds))
    }
  }

  private static func describeSet(
    _ name: String, id: UInt32, flags: UInt32, key: DataType, in message: inout NetlinkMessage
  ) {
    message.attribute(2, name)
    message.attribute(3, ByteOrder.network(flags))
    message.attribute(4, ByteOrder.network(key.number))
    message.attribute(5, ByteOrder.network(UInt32(key.length)))
    message.attribute(10, ByteOrder.network(id))
  }

  /// - Parameter type: NFT_MSG_NEWSETELEM (12) or NFT_MSG_DELSETELEM (14).
  private mutating func appendElements(
    _ type: UInt16, count: Int, set: String, id: UInt32? = nil,
    _ element: (Int, inout NetlinkMessage) -> Void
  ) {
    for start in stride(from: 0, to: count, by: Limits.elementsPerMessage) {
      append(type, type == 12 ? .create : []) {
        $0.attribute(2, set)
        if let id { $0.attribute(4, ByteOrder.network(id)) }
        $0.nest(3) { list in
          for index in start..<min(count, start + Limits.elementsPerMessage) {
            list.nest(1) { element(index, &$0) }
          }
        }
      }
    }
  }

  /// - Parameter type: an `enum nf_tables_msg_types`.
  private mutating func append(
    _ type: UInt16, _ flags: NetlinkMessage.Flags, _ change: NFTableInventory.Change? = nil,
    _ attributes: (inout NetlinkMessage) -> Void
  ) {
    var message = table.message(type, flags)
    attributes(&message)
    byteCount += message.bytes.count
    body.append(message)
    if let change { changes.append((table, change)) }
  }
}
