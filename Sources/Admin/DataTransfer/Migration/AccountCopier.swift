internal import AdminSupport
internal import ClientProtocol
internal import JSONText
internal import KeyValueClient

/// Creates the source's roles and users that the destination lacks. It changes only those that it
/// created, and gives no user more access than the source does.
struct AccountCopier: Sendable {
  private typealias Accounts = (roles: [String: Set<Permission>], users: [String: Set<String>])

  private let source: EtcdGatewayClient
  private let destination: CopyDestination
  private let quoin: KeyValueClient
  private let monitor: any ProgressMonitor
  private var warnings: Set<String> = []
  /// The accounts that this copy has created, as the source had them then.
  private var created: Accounts = ([:], [:])

  init(
    _ source: EtcdGatewayClient, _ destination: CopyDestination, quoin: KeyValueClient,
    monitor: any ProgressMonitor
  ) {
    self.source = source
    self.destination = destination
    self.quoin = quoin
    self.monitor = monitor
  }

  /// Copies what it can, and warns of the rest. A later run repeats no warning.
  mutating func run(_ report: (CopyReport) throws -> Void)
    async throws
  {
    let (from, to) = (destination.sourceName, destination.name)
    var problems: [String] = []
    defer { for text in problems where warnings.insert(text).inserted { monitor.warn(text) } }
    let isEnabled = try await quoin.authenticationStatus().isEnabled
    if destination.isEtcd ? isEnabled && !destination.api.logsIn : source.logsIn && !isEnabled {
      let root = destination.isEtcd ? "etcdctl user add root and etcdctl" : "kvctl"
      problems.append(
        "\(from) requires authentication, but \(to) serves anyone; run \(root) auth enable")
    }
    guard let wanted = try await Self.read(source, named: from, &problems),
      var present = try await Self.read(destination.api, named: to, &problems)
    else { return }
    try await followChanges(in: wanted, &present)
    for user in present.users.keys.sorted() where wanted.users[user] == nil {
      problems.append("kept user \(user), who exists only in \(to) and has access to the copy")
    }
    var (roles, users) = ([String](), [String]())
    for (role, permissions) in wanted.roles.sorted(by: { $0.key < $1.key }) {
      if let existing = present.roles[role] {
        guard existing != permissions else { continue }
        problems.append("kept role \(role), which has other permissions in \(to) than in \(from)")
      } else if let cause = try await Self.rejection({
        try await destination.api.addRole(role, Array(permissions))
      }) {
        problems.append("role \(role) is missing or incomplete in \(to): \(cause)")
      } else {
        (present.roles[role], created.roles[role]) = (permissions, permissions)
        roles.append(role)
      }
    }
    let withPassword = Set(try await quoin.users().filter(\.hasPassword).map(\.name))
    for (user, granted) in wanted.users.sorted(by: { $0.key < $1.key }) {
      let isCreated = try await copy(
        user, granted, hasPassword: withPassword.contains(user), wanted, present, &problems)
      if isCreated { users.append(user) }
    }
    for user in users { created.users[user] = wanted.users[user] }
    // etcd does not reveal whether a user has a password.
    let needPassword =
      destination.isEtcd
      ? users.filter(withPassword.contains)
      : wanted.users.keys.sorted().filter {
        (created.users[$0] != nil || present.users[$0] != nil) && !withPassword.contains($0)
      }
    if roles.count + users.count + needPassword.count > 0 {
      try report(summary(roles: roles, users: users, needPassword: needPassword))
    }
  }

  /// Access that the source has withdrawn since the accounts were created must not survive here.
  private func followChanges(in wanted: Accounts, _ present: inout Accounts) async throws {
    for (user, old) in created.users {
      guard let roles = present.users[user] else { continue }
      let lost = wanted.users[user].map { old.subtracting($0).intersection(roles) }
      try await destination.api.withdraw(lost, from: user)
      present.users[user] = lost.map(roles.subtracting)
    }
    for (role, old) in created.roles where wanted.roles[role] != old {
      guard let permissions = present.roles[role] else { continue }
      try await destination.api.updateRole(role, from: permissions, to: wanted.roles[role])
      present.roles[role] = wanted.roles[role]
    }
  }

  /// - Returns: whether the user was created.
  private func copy(
    _ user: String, _ granted: Set<String>, hasPassword: Bool, _ wanted: Accounts,
    _ present: Accounts, _ problems: inout [String]
  ) async throws -> Bool {
    let (from, to) = (destination.sourceName, destination.name)
    if let existing = present.users[user] {
      if existing != granted {
        problems.append("kept user \(user), who has other roles in \(to) than in \(from)")
      }
      return false
    }
    let safe = granted.filter {
      $0 == "root" || present.roles[$0]?.isSubset(of: wanted.roles[$0] ?? []) == true
    }
    for role in granted.subtracting(safe).sorted() {
      problems.append(
        "user \(user) was not granted role \(role), which is missing or wider in \(to)")
    }
    // A user whom etcd created without a password can never get one.
    let secret = (0..<3).map { _ in String(UInt64.random(in: .min ... .max), radix: 36) }.joined()
    let password = destination.isEtcd && hasPassword ? secret : nil
    let cause = try await Self.rejection {
      try await destination.api.addUser(user, password: password, roles: safe.sorted())
    }
    if let cause { problems.append("user \(user) is missing or incomplete in \(to): \(cause)") }
    return cause == nil
  }

  private func summary(roles: [String], users: [String], needPassword: [String]) -> CopyReport {
    var lines: [String] = []
    if roles.count + users.count > 0 {
      lines.append(
        "created \(NumberFormat.counted(roles.count, "role")) and "
          + NumberFormat.counted(users.count, "user"))
    }
    if !needPassword.isEmpty {
      lines.append(
        "users who need a new password (\(destination.isEtcd ? "etcdctl" : "kvctl") user passwd "
          + "NAME): \(needPassword.joined(separator: ", "))")
    }
    return CopyReport(lines.joined(separator: "\n"), event: "users") { json in
      let lists: [(StaticString, [String])] = [
        ("created_roles", roles), ("created_users", users), ("need_password", needPassword),
      ]
      for (name, list) in lists {
        json.name(name)
        json.beginArray()
        for item in list { json.value(item) }
        json.endArray()
      }
    }
  }

  /// Returns nil if the cluster refuses to list its accounts. The role `root` is built in. The user
  /// `root` is left out too: a copy without a known password would lock everyone out.
  private static func read(
    _ cluster: EtcdGatewayClient, named name: String, _ problems: inout [String]
  ) async throws -> Accounts? {
    var found: Accounts = ([:], [:])
    let cause = try await rejection {
      let roles = try await cluster.roleNames().filter { $0 != "root" }
      let permissions = try await roles.concurrentMap { try await cluster.permissions(ofRole: $0) }
      for (role, list) in zip(roles, permissions) { found.roles[role] = Set(list) }
      let users = try await cluster.userNames().filter { $0 != "root" }
      let granted = try await users.concurrentMap { try await cluster.roles(ofUser: $0) }
      for (user, list) in zip(users, granted) { found.users[user] = Set(list) }
    }
    guard let cause else { return found }
    problems.append(
      "roles and users were not copied, because \(name) does not list them (\(cause)); connect "
        + "to it as a user with the root role, or pass --skip-users")
    return nil
  }

  /// Returns the server's message if it rejects a request of `body`. Throws any other error.
  private static func rejection(_ body: () async throws -> Void) async throws -> String? {
    do {
      try await body()
      return nil
    } catch let error as ClientError where !error.retryable && error.outcome == .notApplied {
      return error.message
    }
  }
}
