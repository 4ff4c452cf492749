/// The operations that both /v1 and etcd's API support. Times are in seconds.
protocol APIClient: Sendable {
  /// - Returns: The revision of the write.
  @discardableResult func put(_ key: String, _ value: String, lease: Int) async throws -> Int
  /// - Parameter revision: 0 for the latest.
  func get(_ key: String, revision: Int) async throws -> KeyEntry?
  func list(_ prefix: String, limit: Int, descending: Bool) async throws -> KeyPage
  /// - Returns: how many keys were deleted.
  func delete(_ key: String) async throws -> Int
  func delete(prefix: String) async throws -> Int
  /// A transaction that puts `value` in all `keys` if the first is at `revision`, or else reads it.
  func swap(_ keys: [String], at revision: Int, to value: String) async throws -> SwapResult
  func compact(_ revision: Int) async throws
  /// Returns once the watch is established. Yields events as "put KEY=VALUE@REVISION".
  func watch(_ prefix: String, from revision: Int) async throws -> StreamingResponse<[String]>

  func grant(ttl: Int) async throws -> Int
  /// - Returns: the TTL; 0 if there is no such lease.
  func renew(_ lease: Int) async throws -> Int
  func inspect(_ lease: Int, withKeys: Bool) async throws -> LeaseInfo?
  func leases() async throws -> [Int]
  func revoke(_ lease: Int) async throws

  func lock(_ name: String) async throws -> LockHandle
  func unlock(_ holder: LockHandle) async throws
  func campaign(_ name: String, _ value: String) async throws -> LockHandle
  func proclaim(_ value: String, as holder: LockHandle) async throws
  func leader(_ name: String) async throws -> String?
  func resign(_ holder: LockHandle) async throws
  /// Yields the values of the leaders.
  func observe(_ name: String) async throws -> StreamingResponse<String>
}

extension APIClient {
  @discardableResult func put(_ key: String, _ value: String) async throws -> Int {
    try await put(key, value, lease: 0)
  }

  func get(_ key: String) async throws -> KeyEntry? { try await get(key, revision: 0) }

  /// Counts the holder and the waiters of a lock or an election.
  func queueLength(_ name: String) async throws -> Int {
    try await list(name + "/", limit: 1, descending: false).total
  }
}

struct KeyEntry: Equatable {
  var key: String
  var value: String
  var created: Int
  var modified: Int
  var version = 1
  var lease = 0
}

extension KeyEntry {
  init(_ json: JSON, text: (JSON) -> String) {
    self.init(
      key: text(json.key), value: text(json.value), created: json.create_revision.int,
      modified: json.mod_revision.int, version: json.version.int, lease: json.lease.int)
  }
}

struct KeyPage {
  let entries: [KeyEntry]
  let total: Int
  let hasMore: Bool
}

enum SwapResult: Equatable {
  case written(revision: Int)
  case conflict(KeyEntry)
}

struct LeaseInfo: Equatable {
  let ttl: Int
  let keys: [String]
}

struct LockHandle {
  let name: String
  /// The key that represents the lock. Only etcd's API returns it.
  var key = ""
  /// The fencing token.
  let token: Int
  let lease: Int
}

struct StreamingResponse<Element>: Sendable {
  let exchange: ClientExchange
  let next: @Sendable () async throws -> Element

  /// Skips the elements for which `transform` returns nil.
  func compactMap<Other>(_ transform: @escaping @Sendable (Element) -> Other?) -> StreamingResponse<
    Other
  > {
    StreamingResponse<Other>(exchange: exchange) { [next] in
      while true { if let element = transform(try await next()) { return element } }
    }
  }
}
