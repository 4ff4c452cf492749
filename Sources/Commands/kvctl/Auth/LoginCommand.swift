internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import Glibc
internal import JSONText
internal import KeyValueClient
internal import NetworkTypes

struct LoginCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "login", abstract: "Log in, and save the cluster and a token for later commands.",
    discussion: """
      With a URL, the endpoints and the CA are saved as a context, which later commands use. \
      Compare the CA's fingerprint with that of kvctl ca show on a member.

      You can omit https:// before an IP address. You can also omit it before a domain name if you \
      give a user name too; a name by itself is read as a user name.

      The token is saved in ~/.config/quoin/login and used only for the same endpoints. It expires \
      after 12 hours by default, or when the user's password changes. kvctl logout deletes it.

      Examples:
        kvctl login 10.0.0.100 ann
        kvctl login https://10.0.0.100 ann --context production
        kvctl login ann
      """)

  @Argument(
    help: ArgumentHelp("Cluster URL, user name (default: root), or both.", valueName: "url-or-user")
  )
  var words: [String] = []
  @Option(
    help: ArgumentHelp(
      "Trust the CA without a prompt if it has this SHA-256 fingerprint (see kvctl ca show).",
      valueName: "hex"))
  var fingerprint: String?
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  private var addressIndex: Int? {
    if let index = words.firstIndex(where: { $0.contains("://") }) { return index }
    if let index = words.firstIndex(where: Self.isAddress) { return index }
    // The first argument could be a user name or a host name. Treat it as a host only if a
    // fingerprint was given, or if it contains a dot and another argument follows.
    let isHost = fingerprint != nil || words.count > 1 && words[0].contains(".")
    return isHost ? words.indices.first : nil
  }

  var url: String? {
    addressIndex.map { index in
      let word = words[index]
      if word.contains("://") { return word }
      return IPAddress(word)?.family == .v6 ? "https://[\(word)]" : "https://\(word)"
    }
  }

  var user: String? {
    words.indices.first { $0 != addressIndex && !words[$0].contains("://") }.map { words[$0] }
  }

  /// Whether the argument is an IP address, localhost, or a domain name with port 7379. Any other
  /// argument with a colon is `user:password`.
  private static func isAddress(_ word: String) -> Bool {
    if IPAddress(word) != nil { return true }
    guard let host = (Endpoint(word) ?? Endpoint(word + ":7379"))?.host else { return false }
    return IPAddress(host) != nil || host == "localhost"
      || host.contains(".") && word.hasSuffix(":7379")
  }

  func validate() throws {
    guard words.count == [url, user].count(where: { $0 != nil }) else {
      throw ValidationError(
        "Specify a URL such as https://10.0.0.100, a user name, or one of each.")
    }
    guard url == nil || connection.endpoints == nil, user == nil || connection.access.user == nil
    else { throw ValidationError("Specify the cluster and the user only once each.") }
    guard url != nil || fingerprint == nil else {
      throw ValidationError("--fingerprint needs a URL.")
    }
  }

  func run() async throws {
    let dialer = Dialer()
    let context = try await newContext()
    let resolver = try ClusterResolver(connection.endpoints, connection.access, new: context)
    let endpoints = try resolver.endpoints(dialer: dialer)
    try dialer.checkSecretsMayBeSent(for: endpoints)
    let (name, password) = try CredentialResolver.nameAndPassword(
      connection.access.user ?? user ?? "root")
    let usable = try context == nil ? resolver.usable(endpoints, dialer: dialer) : endpoints
    var configuration = ClientConfiguration(
      toward: usable, deadline: connection.timeout.duration, dialer: dialer)
    configuration.credentials = .password(user: name, password: password)
    let token = try await KeyValueClient(configuration).signIn(user: name, password: password)
    try LoginTokenFile.save(token, for: endpoints)
    try context?.save()
    if let saved = resolver.context, connection.endpoints == nil {
      configuration.credentials = .token(token)
      try await saveMembers(of: KeyValueClient(configuration), in: saved)
    }
    try output.print {
      $0.member("user", name)
      $0.member("endpoints", endpoints.map(\.description))
      if let context { $0.member("context", context.name) }
    }
    let scope = connection.endpoints == nil ? "" : "; later commands need the same --endpoints"
    let selection = context.map { "; the current context is \($0.name)" } ?? scope
    Terminal.write("logged in as \(name)\(selection)\n", to: .error)
  }

  /// Saves the members' addresses, at which later commands find the cluster if its VIP is down.
  private func saveMembers(of cluster: KeyValueClient, in context: SavedClusterContext) async throws
  {
    do { try context.saveMembers(of: await cluster.status()) } catch let error as ClientError {
      Terminal.printError(
        "cannot list the members (\(error.message)); in an outage, pass their addresses with "
          + "--context \(context.name) --endpoints")
    }
  }

  private func newContext() async throws -> SavedClusterContext? {
    guard let url else { return nil }
    let endpoints = try ClusterResolver.parse(url)
    let first = endpoints[0]
    let name = connection.access.context ?? first.host
    var trust = SavedClusterContext.TrustAnchor.system
    if let file = connection.access.authorityFile {
      trust = .custom(try TextFileReader.contents(of: file))
    } else if first.isSecure {
      trust = try await SavedClusterContext.TrustAnchor(
        at: first, fingerprint: fingerprint, confirm: confirm)
    }
    return try SavedClusterContext(name: name, endpoints: endpoints, trust: trust)
  }

  private func confirm(_ fingerprint: String) throws {
    guard Terminal.isInteractive else {
      throw CommandFailure(
        "the CA's fingerprint is \(fingerprint): compare it with kvctl ca show on a member, and "
          + "repeat with --fingerprint", status: .usage)
    }
    try Terminal.requireConfirmation(
      "The CA's fingerprint is\n  \(fingerprint)\nDoes it match the output of kvctl ca show "
        + "on a member?",
      toType: "yes")
  }
}

struct LogoutCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "logout", abstract: "Delete the saved login token for this cluster.",
    discussion: """
      The current context stays selected. kvctl context unset returns to this machine's cluster.

      Examples:
        kvctl logout
      """)

  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let resolver = try connection.resolver
    try LoginTokenFile.save(nil, for: try resolver.endpoints(dialer: Dialer()))
    try output.print { $0.member("logged_out", true) }
    guard let context = resolver.context, try context.name == SavedClusterContext.current else {
      return
    }
    Terminal.write(
      "logged out; the current context is still \(context.name); to deselect it, run kvctl "
        + "context unset\n",
      to: .error)
  }
}
