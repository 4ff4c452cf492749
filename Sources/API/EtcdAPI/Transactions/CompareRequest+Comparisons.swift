internal import ClientProtocol

// Translates etcd's comparisons, which use signed integers, into the store's unsigned comparisons.
extension CompareRequest {
  private static let relations: [Comparison.Relation] = [.equal, .greater, .less, .notEqual]

  /// Appends store comparisons whose conjunction is equivalent to this comparison.
  /// - Returns: False if there is no equivalent; use `holds(forLease:)` on the keys instead.
  func append(to comparisons: inout [Comparison]) throws(GRPCStatus) -> Bool {
    guard 0...4 ~= target else {
      throw GRPCStatus(
        .invalidArgument, "unknown target of a comparison; use VERSION, CREATE, MOD, VALUE or LEASE"
      )
    }
    guard Self.relations.indices.contains(relation) else {
      throw GRPCStatus(
        .invalidArgument, "unknown result of a comparison; use EQUAL, GREATER, LESS or NOT_EQUAL")
    }
    let (range, relation) = (try span.range(), Self.relations[relation])
    func add(_ relation: Comparison.Relation, _ target: Comparison.Target) {
      comparisons.append(Comparison(range: range, relation: relation, target: target))
    }
    let operand = operand
    let bits = UInt64(bitPattern: operand)
    switch (target, relation) {
    // Versions and revisions (targets 0 to 2) are never negative, so comparing them with a negative
    // operand has a constant result.
    case (0...2, _) where operand < 0:
      comparisons.append(.constant(relation == .greater || relation == .notEqual, on: range))
    case (0, _): add(relation, .version(bits))
    case (1, _): add(relation, .createRevision(Revision(bits)))
    case (2, _): add(relation, .modRevision(Revision(bits)))
    case (3, _): add(relation, .value(value))
    case (_, .equal), (_, .notEqual): add(relation, .lease(bits))
    // etcd compares lease IDs as signed integers, and a client may choose a negative ID. The store
    // compares them as unsigned, so negative IDs sort last. A `greater` or `less` comparison can
    // therefore be translated only if all IDs that satisfy it have the same sign, and so form one
    // unsigned interval.
    case (_, .greater):
      guard operand >= -1 else { return false }
      add(.less, .lease(UInt64(bitPattern: .min)))
      if operand >= 0 { add(.greater, .lease(bits)) }
    case (_, .less):
      guard operand <= 0 else { return false }
      add(.greater, .lease(UInt64(Int64.max)))
      if operand < 0 { add(.less, .lease(bits)) }
    }
    return true
  }

  /// Evaluates a `LESS` or `GREATER` comparison of a lease.
  func holds(forLease lease: LeaseID?) -> Bool {
    let id = Int64(bitPattern: lease?.number ?? 0)
    return Self.relations[relation] == .less ? id < operand : id > operand
  }

  /// The integer operand for the comparison's target, or 0 if the client sent none.
  private var operand: Int64 { operands[target] }
}

extension Comparison {
  /// Returns a comparison that is always true or always false, and needs no scan. It includes
  /// `range` so that permissions are checked.
  static func constant(_ holds: Bool, on range: KeyRange) -> Comparison {
    Comparison(range: range, relation: .less, target: .modRevision(Revision(holds ? .max : 0)))
  }
}
