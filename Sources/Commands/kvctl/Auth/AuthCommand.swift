internal import ArgumentParser
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

struct AuthCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "auth", abstract: "Enable, disable or inspect authentication.",
    subcommands: [Status.self, Enable.self, Disable.self], defaultSubcommand: Status.self)

  struct Status: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Show whether authentication is enabled, and the current user.",
      discussion: """
        Examples:
          kvctl auth status
        """)

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let (status, document) = try await connection.client(dialer: Dialer())
        .authenticationDocument()
      var printer = Printer()
      if output.format == .json {
        try printer.line(document)
      } else {
        let name = status.user.map { "; logged in as \($0)" } ?? ""
        try printer.line(
          status.isEnabled ? "authentication is enabled\(name)" : "authentication is disabled")
      }
      try printer.flush()
    }
  }

  struct Enable: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Enable authentication.",
      discussion: """
        If the root user does not exist, prompts for its password, creates it and logs in as root. \
        Unauthenticated clients are rejected immediately, so give each application a user first \
        (kvctl user add).

        Examples:
          kvctl auth enable
          kvctl auth enable --password-file root-password
        """)

    @Option(help: ArgumentHelp("Read the root password from this file.", valueName: "path"))
    var passwordFile: String?
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let dialer = Dialer()
      let client = try connection.client(dialer: dialer)
      let hasRoot = try await client.users().contains { $0.name == "root" }
      let password = hasRoot ? nil : try CredentialResolver.newPassword(of: "root", passwordFile)
      try await client.enableAuthentication(rootPassword: password)
      if let password {
        // Log in as root, so that enabling authentication does not lock the operator out.
        var configuration = try connection.configuration(dialer: dialer)
        configuration.credentials = .password(user: "root", password: password)
        let token = try await KeyValueClient(configuration).signIn(
          user: "root", password: password)
        try LoginTokenFile.save(
          token, for: try connection.resolver.endpoints(dialer: dialer))
      }
      Terminal.write("authentication is enabled: use kvctl login, or --user NAME\n", to: .error)
      try output.print { $0.member("enabled", true) }
    }
  }

  struct Disable: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Disable authentication.",
      discussion: """
        Anyone who can reach the cluster then has full access.

        Examples:
          kvctl auth disable --user root
        """)

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      try await connection.client(dialer: Dialer()).disableAuthentication()
      try output.print { $0.member("enabled", false) }
    }
  }
}
