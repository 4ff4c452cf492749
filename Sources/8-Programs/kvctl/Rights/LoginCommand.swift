internal import ArgumentParser
internal import ClusterAdmin
internal import Glibc
internal import KeyValueClient

struct LoginCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "login", abstract: "Log in, and save the cluster and a token for later commands.",
    discussion: """
      With a URL, the endpoints and the CA are saved as a context, which later commands use. \
      Compare the CA's fingerprint with that of kvctl ca show on a member.

      The token is saved in ~/.config/quoin/login and used only for the same endpoints. It expires \
      after 12 hours, or when the user's password or permissions change. kvctl logout deletes it.

      Examples:
        kvctl login https://10.0.0.100 ann
        kvctl login https://10.0.0.100 ann --context production
        kvctl login ann
      """)

  @Argument(
    help: ArgumentHelp("Cluster URL, user name (default: root), or both.", valueName: "url-or-user")
  )
  var words: [String] = []
  @Option(help: ArgumentHelp("Expected SHA-256 of the CA, instead of a prompt.", valueName: "hex"))
  var fingerprint: String?
  @OptionGroup var connection: ConnectionOptions

  private var url: String? { words.first { $0.contains("://") } }
  private var user: String? { words.first { !$0.contains("://") } }

  func validate() throws {
    guard words.count == [url, user].count(where: { $0 != nil }) else {
      throw ValidationError("Give a URL such as https://10.0.0.100, a user name, or one of each.")
    }
    guard url != nil || fingerprint == nil else {
      throw ValidationError("--fingerprint goes with a URL.")
    }
  }

  func run() async throws {
    let context = try await newContext()
    let endpoints =
      try context.map { try connection.access.places(nil, in: $0) }
      ?? connection.access.places(connection.endpoints)
    let (name, password) = try SignIn.nameAndPassword(connection.access.user ?? user ?? "root")
    var configuration = ClientConfiguration(
      toward: endpoints, deadline: connection.timeout.duration)
    configuration.credentials = .password(user: name, password: password)
    let token = try await KeyValueClient(configuration).signIn(user: name, password: password)
    try LoginFile.keep(token, for: endpoints)
    guard let context else { return }
    try context.save()
    Terminal.write("logged in as \(name); the current context is \(context.name)\n", to: .error)
  }

  private func newContext() async throws -> ClusterContext? {
    guard let endpoints = try ConnectionOptions.named(url), let first = endpoints.first else {
      return nil
    }
    let name = connection.access.context ?? first.host
    var trust = ClusterContext.Trust.system
    if let file = connection.access.authorityFile {
      trust = .given(try Dialing.text(file))
    } else if first.isSecure {
      trust = try await ClusterContext.Trust(at: first, fingerprint: fingerprint, confirm: confirm)
    }
    return try ClusterContext(name: name, endpoints: endpoints, trust: trust)
  }

  private func confirm(_ fingerprint: String) throws {
    guard Terminal.canAsk else {
      throw CommandFailure(
        "the CA's fingerprint is \(fingerprint): compare it with kvctl ca show on a member, and "
          + "repeat with --fingerprint", status: .usage)
    }
    try Terminal.ask(
      "The CA's fingerprint is\n  \(fingerprint)\nIs it what kvctl ca show prints on a member?",
      toType: "yes")
  }
}

struct LogoutCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "logout", abstract: "Delete the saved login token for this cluster.",
    discussion: """
      Examples:
        kvctl logout
      """)

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try LoginFile.keep(nil, for: try connection.access.places(connection.endpoints))
  }
}
