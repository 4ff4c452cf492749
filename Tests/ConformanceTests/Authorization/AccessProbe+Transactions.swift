extension AccessProbe {
  private typealias Operation = (json: [String: Any], allowed: Set<Principal>?, reveals: String?)

  /// Every operation on every range, in either branch, at the top and in a nested transaction.
  /// Each round has every operation in one of those positions, and four rounds have them all.
  static func transactions(_ api: APITarget.API, _ data: PlantedData, round: Int) -> [AccessProbe] {
    let (request, nested) = api == .v1 ? ("POST /v1/txn", "txn") : ("KV/Txn", "request_txn")
    func wrap(_ transaction: [String: Any], in branches: [String]) -> [String: Any] {
      branches.reduce(transaction) { [$1: [[nested: $0]]] }
    }
    let positions: [(branch: String, outer: [String])] = [
      ("success", []), ("failure", []), ("success", ["success"]), ("failure", ["failure"]),
    ]
    var probes: [AccessProbe] = []
    for (index, operation) in zip(round..., operations(api, data)) {
      let (branch, outer) = positions[index % positions.count]
      // Without a comparison, the success branch runs.
      probes.append(
        AccessProbe(
          request, wrap([branch: [operation.json]], in: outer), for: operation.allowed,
          reveals: branch == "success" ? operation.reveals : nil))
    }
    let depths: [[String]] = [[], ["success"], ["failure", "success"]]
    for (index, range) in zip(round..., ProbedRange.all) {
      let comparison = ["compare": [range.fields(api, ["version": 1])]]
      let body = wrap(comparison, in: depths[index % depths.count])
      probes.append(AccessProbe(request, body, for: range.readers))
    }
    return probes
  }

  private static func operations(_ api: APITarget.API, _ data: PlantedData) -> [Operation] {
    let (read, put, delete, previous) =
      api == .v1
      ? ("range", "put", "delete", "prev")
      : ("request_range", "request_put", "request_delete_range", "prev_kv")
    var operations: [Operation] = []
    for range in ProbedRange.all {
      operations += [
        ([read: range.fields(api)], range.readers, range.marker),
        ([delete: range.fields(api)], range.writers, nil),
        ([delete: range.fields(api, [previous: true])], range.readersAndWriters, nil),
      ]
      guard range.end == .singleKey else { continue }
      // Root's control must leave the marker in place.
      let value = api == .v1 ? range.marker ?? "" : (range.marker ?? "").base64
      let replacement = range.fields(api, ["value": value, previous: true])
      operations += [
        ([put: range.fields(api, ["value": ""])], range.writers, nil),
        ([put: replacement], range.readersAndWriters, range.marker),
      ]
    }
    let own = ProbedRange(start: "own/leased", end: .singleKey)
    for (lease, allowed) in [
      (data.vaultLease, Set<Principal>.onlyRoot), (data.sharedLease, Set([Principal.writer])),
    ] {
      let id: Any = api == .v1 ? UInt(bitPattern: lease) : lease
      operations.append(([put: own.fields(api, ["value": "", "lease": id])], allowed, nil))
    }
    return operations
  }
}
