/// What /v1 and etcd's API have in common. Times are in seconds.
protocol Client: Sendable {
  /// - Returns: the revision.
  @discardableResult func put(_ key: String, _ value: String, lease: Int) async throws -> Int
  /// - Parameter revision: 0 for the latest.
  func get(_ key: String, revision: Int) async throws -> Entry?
  func list(_ prefix: String, limit: Int, descending: Bool) async throws -> Page
  /// - Returns: how many keys were deleted.
  func delete(_ key: String) async throws -> Int
  func delete(prefix: String) async throws -> Int
  /// A transaction that puts `value` in all `keys` if the first is at `revision`, or else reads it.
  func swap(_ keys: [String], at revision: Int, to value: String) async throws -> SwapResult
  func compact(_ revision: Int) async throws
  /// Returns once the watch is established. Yields events as "put KEY=VALUE@REVISION".
  func watch(_ prefix: String, from revision: Int) async throws -> Feed<[String]>

  func grant(ttl: Int) async throws -> Int
  /// - Returns: the TTL; 0 if there is no such lease.
  func renew(_ lease: Int) async throws -> Int
  func inspect(_ lease: Int, withKeys: Bool) async throws -> LeaseInfo?
  func leases() async throws -> [Int]
  func revoke(_ lease: Int) async throws

  func lock(_ name: String) async throws -> Holder
  func unlock(_ holder: Holder) async throws
  func campaign(_ name: String, _ value: String) async throws -> Holder
  func proclaim(_ value: String, as holder: Holder) async throws
  func leader(_ name: String) async throws -> String?
  func resign(_ holder: Holder) async throws
  /// Yields the values of the leaders.
  func observe(_ name: String) async throws -> Feed<String>
}

extension Client {
  @discardableResult func put(_ key: String, _ value: String) async throws -> Int {
    try await put(key, value, lease: 0)
  }

  func get(_ key: String) async throws -> Entry? { try await get(key, revision: 0) }

  /// The holder and the waiters of a lock or an election.
  func queueLength(_ name: String) async throws -> Int {
    try await list(name + "/", limit: 1, descending: false).total
  }
}

struct Entry: Equatable {
  var key: String
  var value: String
  var created: Int
  var modified: Int
  var version = 1
  var lease = 0
}

extension Entry {
  init(_ json: JSON, text: (JSON) -> String) {
    self.init(
      key: text(json.key), value: text(json.value), created: json.create_revision.int,
      modified: json.mod_revision.int, version: json.version.int, lease: json.lease.int)
  }
}

struct Page {
  let entries: [Entry]
  let total: Int
  let hasMore: Bool
}

enum SwapResult: Equatable {
  case written(revision: Int)
  case conflict(Entry)
}

struct LeaseInfo: Equatable {
  let ttl: Int
  let keys: [String]
}

struct Holder {
  let name: String
  /// Only etcd's API shows it.
  var key = ""
  /// The fencing token.
  let token: Int
  let lease: Int
}

/// A streaming response.
struct Feed<Element>: Sendable {
  let exchange: Exchange
  let next: @Sendable () async throws -> Element

  /// Skips the elements for which `transform` returns nil.
  func compactMap<Other>(_ transform: @escaping @Sendable (Element) -> Other?) -> Feed<Other> {
    Feed<Other>(exchange: exchange) { [next] in
      while true { if let element = transform(try await next()) { return element } }
    }
  }
}
