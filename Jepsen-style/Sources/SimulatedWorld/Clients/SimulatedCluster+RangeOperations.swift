internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes

// Generates historical range reads, deletes, multi-key transactions, compactions and session
// renewals. `ResponseChecker` verifies the results.
extension SimulatedCluster {
  func nextRangeOperation(_ index: Int) -> SimulatedClient.OperationKind {
    if let session = clients[index].session, clientRandom.chance(1, in: 12) {
      return .edit(.session(.renew(session)), value: nil)
    }
    if parameters.limitsClients, clientRandom.chance(1, in: 10) {
      return .edit(.quota(quota()), value: nil)
    }
    if parameters.manyKeys > 0, clientRandom.chance(1, in: 4) { return nextLargeOperation(index) }
    switch clientRandom.below(12) {
    case 0...3: return .rangeRead(query(index))
    case 4...6:
      let value = newValue()
      return .edit(.put(put(value)), value: value)
    case 7, 8:
      return .edit(.delete(Delete(range: range(), wantsPrevious: randomBool())), value: nil)
    case 9, 10:
      let value = newValue()
      return .edit(.transaction(transaction(index, value)), value: value)
    case _:
      let age = clientRandom.below(40)
      let seen = clients[index].seenRevision
      return .edit(.compact(Revision(seen > age ? seen - age : 1)), value: nil)
    }
  }

  // Returns a random operation on many keys: a put of 100 keys, or a read, comparison or deletion
  // of the whole range.
  private func nextLargeOperation(_ index: Int) -> SimulatedClient.OperationKind {
    let all = KeyRange.prefix(Array("m".utf8)[...])
    let (batchSize, value) = (100 as UInt64, newValue())
    switch clientRandom.below(8) {
    case 0...3:
      let first = clientRandom.below(parameters.manyKeys / batchSize) * batchSize
      let puts = (first..<first + batchSize).map { number in
        Transaction.Step.put(
          Put(key: Array("m\(number)".utf8)[...], value: SafetyOracle.value(value)[...]))
      }
      return .edit(
        .transaction(Transaction(compare: [], success: puts, failure: [])), value: value)
    case 4: return .edit(.delete(Delete(range: all)), value: nil)
    case 5:
      let compare = Comparison(
        range: all, relation: .greater, target: .modRevision(Revision(clientRandom.below(100))))
      let put = Transaction.Step.put(put(value))
      return .edit(
        .transaction(Transaction(compare: [compare], success: [put], failure: [put])),
        value: value)
    case _:
      var query = query(index)
      query.range = all
      return .rangeRead(query)
    }
  }

  /// The reference model does not know when history is freed, so a size admits either no write or
  /// all. Replicas compare their sizes in the state hash.
  private func quota() -> Quota {
    let prefix = ["x", "x1", "m", "m1"][Int(clientRandom.below(4))]
    let most = prefix.hasPrefix("x") ? Self.keyCount : 300
    return Quota(
      prefix: Array(prefix.utf8)[...], size: [nil, nil, 1 << 40, 0][Int(clientRandom.below(4))],
      keys: clientRandom.chance(1, in: 4) ? nil : clientRandom.below(most),
      warnsOnly: clientRandom.chance(1, in: 6))
  }

  private static var keyCount: UInt64 { 6 }

  private func randomBool() -> Bool { clientRandom.chance(1, in: 2) }

  private func key(_ number: UInt64) -> Bytes { Array("x\(number)".utf8)[...] }

  private func range() -> KeyRange {
    let first = clientRandom.below(Self.keyCount)
    switch clientRandom.below(3) {
    case 0: return .key(key(first))
    case 1: return KeyRange(start: key(first), end: .before(key(first + 2)))
    case _: return .prefix(Array("x".utf8)[...])
    }
  }

  private func query(_ index: Int) -> RangeQuery {
    let isOld = clients[index].seenRevision > 1 && clientRandom.chance(2, in: 3)
    let age = clientRandom.below(30)
    let seen = clients[index].seenRevision
    return RangeQuery(
      range: range(), revision: isOld ? Revision(seen > age ? seen - age : 1) : nil,
      order: randomBool() ? .ascending : .descending,
      content: [.keysAndValues, .keysAndValues, .keysOnly, .countOnly][
        Int(clientRandom.below(4))],
      limit: randomBool() ? nil : UInt32(1 + clientRandom.below(3)))
  }

  private func put(_ value: UInt64) -> Put {
    Put(
      key: key(clientRandom.below(Self.keyCount)), value: SafetyOracle.value(value)[...],
      wantsPrevious: randomBool())
  }

  // Builds a random transaction. Its success branch deletes one key, puts another and reads the
  // range; its failure branch only puts.
  private func transaction(_ index: Int, _ value: UInt64) -> Transaction {
    let (first, second) = (clientRandom.below(Self.keyCount), clientRandom.below(Self.keyCount - 1))
    let other = second < first ? second : second + 1
    let seen = Revision(clients[index].seenRevision)
    let target: Comparison.Target =
      [.version(0), .version(1), .modRevision(seen)][Int(clientRandom.below(3))]
    let relation: Comparison.Relation =
      [.equal, .notEqual, .less, .greater][Int(clientRandom.below(4))]
    let compare = [
      Comparison(range: .key(key(first)), relation: relation, target: target),
      Comparison(range: range(), relation: .notEqual, target: .version(3)),
    ]
    let put = Put(
      key: key(first), value: SafetyOracle.value(value)[...], wantsPrevious: randomBool())
    return Transaction(
      compare: compare,
      success: [
        .delete(Delete(range: .key(key(other)), wantsPrevious: randomBool())), .put(put),
        .range(RangeQuery(range: .prefix(Array("x".utf8)[...]))),
      ], failure: [.put(put)])
  }
}
