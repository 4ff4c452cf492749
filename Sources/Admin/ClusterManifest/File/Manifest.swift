package import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient
internal import NetworkTypes

/// The file of `kvctl apply`: the addresses, roles, users and quotas that a cluster should have.
package struct Manifest {
  struct Role {
    let name: String
    let line: Int?
    var permissions: [(value: Permission, line: Int?)] = []
  }

  struct User {
    let name: String
    let line: Int?
    var roles: [(value: String, line: Int?)] = []
  }

  // A section that is nil is absent from the file or has no value, and is not managed by it. A file
  // that was cut short after a section's name must not prune that section.
  private(set) var addresses: [ManifestAddress]?
  private(set) var roles: [Role]?
  private(set) var users: [User]?
  private(set) var quotas: [(value: Quota, line: Int?)]?
  /// Warnings about parts of the file that may not mean what the author intended.
  package private(set) var warnings: [String] = []
  /// Whether the file ends without a newline or closing bracket: the only sign of truncated YAML.
  let endsInMidLine: Bool

  /// Parses a file, and validates everything that does not depend on the cluster.
  /// - Parameter bytes: UTF-8 without a byte order mark, as `TextFileReader` returns it.
  package init(parsing bytes: Bytes) throws(ManifestError) {
    endsInMidLine = bytes.last.map { !"\r\n]}".utf8.contains($0) } ?? true
    let root = try ManifestNode(parsing: bytes)
    var errors = ManifestError()
    errors.collect { () throws(ManifestError) in
      try root.checkKeys(["addresses", "roles", "users", "quotas"], of: "the file")
      guard !root.members.isEmpty else { throw root.error("the file has no sections") }
    }
    addresses = Self.section("addresses", root, &errors, ManifestAddress.init, \.resources)
    roles = Self.section("roles", root, &errors, Self.role) { ["role \($0.name)"] }
    users = Self.section("users", root, &errors, Self.user) { ["user \($0.name)"] }
    quotas = Self.section("quotas", root, &errors, Self.quota) {
      ["the quota of \(KeyRange.prefix($0.value.prefix).summary)"]
    }
    try errors.throwIfAny()
    warnings = root.members.filter(\.value.isNull).map { key, _ in
      "\(key) has no entries, so the file does not manage them; write `\(key): []` for none"
    }
  }

  package static var maxBytes: Int { Limits.fileBytes }

  /// - Parameter resources: Returns the names that an entry claims. Two entries may not share one.
  private static func section<Entry>(
    _ key: String, _ root: ManifestNode, _ errors: inout ManifestError,
    _ parse: (ManifestNode) throws(ManifestError) -> Entry, _ resources: (Entry) -> [String]
  ) -> [Entry]? {
    guard let section = root[key], !section.isNull else { return nil }
    var (nodes, entries, lines) = ([ManifestNode](), [Entry](), [String: Int]())
    errors.collect { () throws(ManifestError) in nodes = try section.list(key) }
    for node in nodes {
      errors.collect { () throws(ManifestError) in
        let entry = try parse(node)
        for resource in resources(entry) {
          guard let line = lines.updateValue(node.line ?? 0, forKey: resource) else { continue }
          throw node.error("\(resource) is also in the entry at line \(line); keep only one")
        }
        entries.append(entry)
      }
    }
    return entries
  }

  private static func quota(_ node: ManifestNode) throws(ManifestError) -> (
    value: Quota, line: Int?
  ) {
    (try Quota(node), node.line)
  }

  private static func role(_ node: ManifestNode) throws(ManifestError) -> Role {
    try node.checkKeys(["name", "permissions"], of: "a role")
    var role = Role(name: try name(node.required("name", of: "a role")), line: node.line)
    var ranges = Set<KeyRange>()
    for item in try node["permissions"]?.list("permissions") ?? [] {
      let permission = try Permission(item)
      guard ranges.insert(permission.range).inserted else {
        throw item.error("\(permission.range.summary) is listed twice; readwrite grants both")
      }
      role.permissions.append((permission, item.line))
    }
    return role
  }

  private static func user(_ node: ManifestNode) throws(ManifestError) -> User {
    if let password = node["password"] {
      throw password.error("passwords do not belong in this file; use kvctl user passwd")
    }
    try node.checkKeys(["name", "roles"], of: "a user")
    var user = User(name: try name(node.required("name", of: "a user")), line: node.line)
    var names = Set<String>()
    for item in try node["roles"]?.list("roles") ?? [] {
      let role = try name(item)
      guard names.insert(role).inserted else { throw item.error("role \(role) is listed twice") }
      user.roles.append((role, item.line))
    }
    return user
  }

  private static func name(_ node: ManifestNode) throws(ManifestError) -> String {
    let name = try node.text("name")
    guard AuthChange.isName(name) else { throw node.error(ClientError(.auth(.badName)).message) }
    return name
  }
}
