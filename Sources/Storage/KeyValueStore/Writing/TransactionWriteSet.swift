internal import BinaryCodec
internal import ClientProtocol

/// The keys that a transaction may put and the ranges that it may delete, across all branches.
///
/// A key can have only one version per revision. As in etcd, a transaction is therefore rejected if
/// it puts a key twice, or both puts and deletes a key. The success and failure branches of a
/// nested transaction may write the same key, because only one of them runs. Deletes may overlap.
/// The check does not depend on the store's contents.
struct TransactionWriteSet {
  /// The key or range written by one step. Only writes from different steps can conflict.
  private struct WrittenKeyRange<Target> {
    let target: Target
    var step: Int
  }

  private var puts: [WrittenKeyRange<Bytes>] = []
  private var deletes: [WrittenKeyRange<KeyRange>] = []
  /// The branch's step indexes sorted by key, or nil unless every step is a put. Puts are
  /// independent, so they may run in this order.
  private(set) var successOrder: [Int]?
  private(set) var failureOrder: [Int]?

  /// Collects the transaction's writes.
  /// - Throws: `duplicateKey` if one execution of the transaction could write a key twice.
  init(of transaction: Transaction) throws(StoreRejection) {
    successOrder = try Self.order(ofPuts: transaction.success)
    failureOrder = try Self.order(ofPuts: transaction.failure)
    if successOrder == nil { try add(transaction.success) }
    if failureOrder == nil { try add(transaction.failure) }
  }

  // Returns the branch's step indexes sorted by key, or nil unless every step is a put. This is the
  // fast path for checking bulk writes for duplicate keys.
  private static func order(ofPuts branch: [Transaction.Step]) throws(StoreRejection) -> [Int]? {
    var keys: [Bytes] = []
    keys.reserveCapacity(branch.count)
    for step in branch {
      guard case .put(let put) = step else { return nil }
      keys.append(put.key)
    }
    let (sortedIndices, ties) = KeyOrder.sortedIndices(of: keys)
    guard !ties.contains(where: { keys[sortedIndices[$0]] == keys[sortedIndices[$0 + 1]] }) else {
      throw .duplicateKey
    }
    return sortedIndices
  }

  private mutating func add(_ transaction: Transaction) throws(StoreRejection) {
    try add(transaction.success)
    try add(transaction.failure)
  }

  // Adds the writes of one branch. All steps of a branch run together, so this throws if a put
  // conflicts with another step's put or delete.
  private mutating func add(_ branch: [Transaction.Step]) throws(StoreRejection) {
    let (firstPut, firstDelete) = (puts.count, deletes.count)
    for (number, step) in branch.enumerated() {
      switch step {
      case .put(let put): puts.append(WrittenKeyRange(target: put.key, step: number))
      case .delete(let delete): deletes.append(WrittenKeyRange(target: delete.range, step: number))
      case .range: break
      case .transaction(let inner):
        let (put, delete) = (puts.count, deletes.count)
        try add(inner)
        for i in put..<puts.count { puts[i].step = number }
        for i in delete..<deletes.count { deletes[i].step = number }
      }
    }
    try rejectConflicts(of: puts[firstPut...], with: deletes[firstDelete...])
  }

  private func rejectConflicts(
    of puts: ArraySlice<WrittenKeyRange<Bytes>>, with deletes: ArraySlice<WrittenKeyRange<KeyRange>>
  ) throws(StoreRejection) {
    guard puts.count > 1 || !deletes.isEmpty else { return }
    let (sortedIndices, ties) = KeyOrder.sortedIndices(of: puts.map(\.target))
    for tie in ties {
      let one = puts[puts.startIndex + sortedIndices[tie]]
      let next = puts[puts.startIndex + sortedIndices[tie + 1]]
      if one.step != next.step, one.target == next.target { throw .duplicateKey }
    }
    // The quadratic loop is bounded: a transaction has at most 1,024 writes.
    for delete in deletes {
      for put in puts where put.step != delete.step && delete.target.contains(put.target) {
        throw .duplicateKey
      }
    }
  }
}

extension KeyOrder {
  /// Sorts `keys` and returns their indexes in sorted order. `ties` lists the positions in that
  /// order at which a key might equal the next key, so that the caller can check for duplicates.
  static func sortedIndices(of keys: [Bytes]) -> (sortedIndices: [Int], ties: [Int]) {
    struct SortEntry {
      let prefix: UInt64
      let index: Int
    }
    guard let first = keys.first else { return ([], []) }
    // Sort by the eight bytes after the prefix that all keys share. These nearly always differ,
    // which avoids full key comparisons.
    let skip = first.withUnsafeBytes { first in
      keys.reduce(first.count) { skip, key in
        min(skip, key.withUnsafeBytes { commonPrefixLength(first, $0) })
      }
    }
    var entries = keys.indices.map { index in
      SortEntry(prefix: keys[index].withUnsafeBytes { keyPrefix($0, skip: skip) }, index: index)
    }
    entries.sort { a, b in
      guard a.prefix == b.prefix else { return a.prefix < b.prefix }
      return keys[a.index].withUnsafeBytes { left in
        keys[b.index].withUnsafeBytes { compare(left, $0, skip: skip) < 0 }
      }
    }
    let ties = entries.indices.dropLast().filter { entries[$0].prefix == entries[$0 + 1].prefix }
    return (entries.map(\.index), ties)
  }
}

extension KeyRange {
  func contains(_ key: Bytes) -> Bool {
    switch end {
    case .single: key == start
    case .before(let bound):
      !key.lexicographicallyPrecedes(start) && key.lexicographicallyPrecedes(bound)
    case .unbounded: !key.lexicographicallyPrecedes(start)
    }
  }
}
