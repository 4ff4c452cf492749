package import BinaryCodec

extension Command.Operation {
  /// Throws if the operation exceeds `SizeLimits`, or is too large to be decoded from the log.
  ///
  /// The size limits apply only to data being stored, not to deletions, so that oversized keys
  /// accepted by an earlier release can still be deleted.
  package func checkSizes() throws(ClientError) {
    switch self {
    case .put(let put), .putFor(let put, _): try SizeLimits.check(key: put.key, value: put.value)
    case .add(let increment): try SizeLimits.check(key: increment.key, value: [])
    case .transaction(let transaction):
      var budget = Limits.steps
      try transaction.checkSizes(&budget)
    case .auth(let changes):
      guard changes.count <= Limits.authChanges else { throw ClientError(.auth(.tooMany)) }
      for change in changes { try change.checkSizes() }
    case .quota(let quota):
      guard quota.prefix.count > SizeLimits.keyBytes else { return }
      throw .tooLong("the prefix", quota.prefix, "key_bytes", SizeLimits.keyBytes)
    // These operations store no key or value. Their names and counts are checked during parsing.
    case .delete, .compact, .raiseRevision, .session, .lease, .release, .settle, .service: break
    }
  }
}

extension SizeLimits {
  /// Throws if the key is empty, or if the key or the value exceeds its size limit.
  package static func check(key: Bytes, value: Bytes) throws(ClientError) {
    guard !key.isEmpty else {
      throw ClientError(.badRequest, "the key is empty", outcome: .notApplied, retryable: false)
    }
    guard key.count <= keyBytes else { throw .tooLong("the key", key, "key_bytes", keyBytes) }
    guard value.count <= valueBytes else {
      throw .tooLong("the value", value, "value_bytes", valueBytes)
    }
  }
}

extension Transaction {
  /// - Parameter budget: The remaining number of comparisons and steps allowed, across all nesting
  ///   levels.
  fileprivate func checkSizes(_ budget: inout Int) throws(ClientError) {
    budget -= compare.count + success.count + failure.count
    guard budget >= 0 else {
      throw ClientError(
        .tooLarge,
        "the transaction has more than \(Limits.steps) comparisons and operations; split it",
        outcome: .notApplied, retryable: false)
    }
    for step in success { try step.checkSizes(&budget) }
    for step in failure { try step.checkSizes(&budget) }
  }
}

extension Transaction.Step {
  fileprivate func checkSizes(_ budget: inout Int) throws(ClientError) {
    switch self {
    case .put(let put): try SizeLimits.check(key: put.key, value: put.value)
    case .transaction(let inner): try inner.checkSizes(&budget)
    case .delete, .range: break
    }
  }
}

extension AuthChange {
  fileprivate func checkSizes() throws(ClientError) {
    switch self {
    case .enable, .disable: break
    case .addUser(let name, _), .setPassword(let name, _), .removeUser(let name),
      .addRole(let name), .removeRole(let name), .forbid(let name, _),
      .rotatePassword(let name, _, _), .renewToken(let name, _):
      try Self.check(name: name)
    case .grant(let role, let user), .revoke(let role, let user):
      try Self.check(name: role)
      try Self.check(name: user)
    case .permit(let role, let permission):
      try Self.check(name: role)
      try Self.check(bound: permission.range.start)
      if case .before(let end) = permission.range.end { try Self.check(bound: end) }
    }
  }

  private static func check(name: String) throws(ClientError) {
    guard name.utf8.count <= Limits.userName else { throw ClientError(.auth(.badName)) }
  }

  private static func check(bound: Bytes) throws(ClientError) {
    guard bound.count <= SizeLimits.boundBytes else {
      throw .tooLong("the permission's key or prefix", bound, "key_bytes", SizeLimits.keyBytes)
    }
  }
}

extension ClientError {
  /// - Parameter name: The limit's name in `/v1/cluster/limits`.
  fileprivate static func tooLong(
    _ subject: String, _ bytes: Bytes, _ name: String, _ limit: Int
  ) -> ClientError {
    ClientError(
      .tooLarge, "\(subject) has \(bytes.count) bytes, and the limit (\(name)) is \(limit)",
      outcome: .notApplied, retryable: false)
  }
}
