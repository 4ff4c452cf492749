internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient

struct AuthCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "auth", abstract: "Whether users must sign in.",
    subcommands: [Status.self, Enable.self, Disable.self], defaultSubcommand: Status.self)

  struct Status: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Says whether users must sign in, and who you are.")

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let (status, document) = try await connection.client().authenticationDocument()
      var printer = Printer()
      if output.format == .json {
        try printer.line(document)
      } else {
        let name = status.user.map { "; you are \($0)" } ?? ""
        try printer.line(status.isEnabled ? "users must sign in\(name)" : "open to everybody")
      }
      try printer.flush()
    }
  }

  struct Enable: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "From now on users must sign in.",
      discussion: """
        Where there is no user root yet, asks for his password and makes him. Programs that name \
        no user are refused from then on: give each its own first (kvctl user add).
        """)

    @Option(help: ArgumentHelp("Read root's password from this file.", valueName: "path"))
    var passwordFile: String?
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      let client = try connection.client()
      let hasRoot = try await client.users().contains { $0.name == "root" }
      let password = hasRoot ? nil : try SignIn.newPassword(of: "root", passwordFile)
      try await client.enableAuthentication(rootPassword: password)
      if let password {
        // So that whoever closed the door is not left outside.
        var configuration = try connection.configuration()
        configuration.credentials = .password(user: "root", password: password)
        let token = try await KeyValueClient(configuration).signIn(
          user: "root", password: password)
        try LoginFile.keep(token, for: try connection.resolved())
      }
      Terminal.write("users must sign in now: kvctl login, or --user NAME\n", to: .error)
    }
  }

  struct Disable: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Opens the cluster to everybody who can reach it.")

    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await connection.client().disableAuthentication()
    }
  }
}

struct LoginCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "login", abstract: "Signs in, and stays so for some hours.",
    discussion: """
      Keeps a token in ~/.config/quoin/login, for these endpoints. It ends after twelve hours, \
      with kvctl logout, and when the user gets another password or other rights.
      """)

  @Argument(help: "The user.") var name = "root"
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let endpoints = try connection.access.places(connection.endpoints)
    let (name, password) = try SignIn.nameAndPassword(connection.access.user ?? name)
    var configuration = ClientConfiguration(
      toward: endpoints, deadline: connection.timeout.duration)
    configuration.credentials = .password(user: name, password: password)
    let token = try await KeyValueClient(configuration).signIn(user: name, password: password)
    try LoginFile.keep(token, for: endpoints)
  }
}

struct LogoutCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "logout", abstract: "Forgets what kvctl login has kept for this cluster.")

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try LoginFile.keep(nil, for: try connection.access.places(connection.endpoints))
  }
}
