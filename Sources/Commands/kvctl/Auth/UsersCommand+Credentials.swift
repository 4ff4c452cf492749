internal import ArgumentParser
internal import Certificates
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

extension UsersCommand {
  struct Password: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "passwd", abstract: "Change a user's password and invalidate their tokens.",
      discussion: """
        Users without the root role can change only their own password, and need the old one.

        Examples:
          kvctl user passwd
          kvctl user passwd ann
          kvctl user passwd shop --overlap 24h
        """)

    @Argument(help: "User name. Without the root role, it can be omitted.") var name: String?
    @Option(help: ArgumentHelp("Read the new password from this file.", valueName: "path"))
    var passwordFile: String?
    @Option(
      help: ArgumentHelp(
        "Keep the old password and its tokens valid for this long, with a unit: 24h.",
        valueName: "duration"))
    var overlap: LongDurationArgument?
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      try client.configuration.checkSecretsMayBeSent()
      let current = try await client.authenticationStatus().user
      guard let name = name ?? current else {
        throw CommandFailure("authentication is disabled, so name the user", status: .usage)
      }
      let roles = name == current ? try await client.users().first { $0.name == name }?.roles : nil
      // An unset variable must not change the administrator's own password.
      guard self.name != nil || roles?.contains(AuthChange.root) == false else {
        throw CommandFailure("name the user, as in kvctl user passwd \(name)", status: .usage)
      }
      var old: String?
      if roles?.contains(AuthChange.root) == false {
        if case .password(_, let password)? = client.configuration.effectiveCredentials {
          old = password
        } else {
          old = try CredentialResolver.password(of: name)
        }
      }
      let new = try CredentialResolver.newPassword(of: name, passwordFile)
      if let old {
        try await client.changePassword(from: old, to: new, overlap: overlap?.duration)
      } else {
        try await client.setPassword(new, ofUser: name, overlap: overlap?.duration)
      }
      if overlap != nil {
        Terminal.printError("kvctl user ls -o table shows until when \(name)'s old password works")
      }
      try output.print { $0.member("name", name) }
    }
  }

  struct Certificate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "cert", abstract: "Issue a client certificate to a user.",
      discussion: """
        Writes NAME.pem and its private key, NAME.key. The certificate works until it expires or \
        the user is removed. It does not work for a later user of the same name.

        Examples:
          kvctl user cert ann
          kvctl user cert shop --valid-for 90d --to /etc/shop/quoin
        """)

    @Argument(help: "User name.") var name: String
    @Option(
      help: ArgumentHelp(
        "How long it is valid, with a unit: 90d. The default is 365d.", valueName: "duration"))
    var validFor: LongDurationArgument?
    @Option(help: ArgumentHelp("Write PATH.pem and PATH.key instead.", valueName: "path"))
    var to: String?
    @Flag(help: "Replace the files if they exist.") var force = false
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      guard let path = to ?? (name.contains("/") ? nil : name), !path.isEmpty,
        !path.hasSuffix("/"), to == nil || FileKind.of(path) != .directory
      else {
        throw CommandFailure(
          "--to needs a file name without its ending: --to dir/ann", status: .usage)
      }
      let (certificate, key) = (path + ".pem", path + ".key")
      for file in [certificate, key] { try FileKind.checkIsNew(file, isForced: force) }
      let issued = try await connection.client(dialer: Dialer())
        .issueCertificate(toUser: name, validFor: validFor?.duration)
      try SecretFile.write(issued.key, to: key, isSecret: true)
      try SecretFile.write(issued.certificate, to: certificate, isSecret: false)
      let end = LogTime(milliseconds: issued.expiry).utc.prefix(10)
      try output.print(["wrote \(certificate) and \(key); the certificate expires on \(end)"]) {
        $0.member("certificate_file", certificate)
        $0.member("key_file", key)
        $0.member("expires_ms", issued.expiry)
      }
    }
  }

  struct RevokeTokens: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "revoke-tokens", abstract: "Invalidate the login tokens of one user or of all.",
      discussion: """
        Also ends the calls that were opened with a token or password, and the overlap of an old \
        password. Current passwords and certificates stay valid.

        Examples:
          kvctl user revoke-tokens shop
          kvctl user revoke-tokens --all
        """)

    @Argument(help: "User name.") var name: String?
    @Flag(help: "Revoke the tokens of all users.") var all = false
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
      guard (name == nil) == all, name != "" else {
        throw ValidationError("Specify either a user name or --all.")
      }
    }

    func run() async throws {
      try await connection.client(dialer: Dialer()).revokeTokens(ofUser: name)
      try output.print { $0.member("done", true) }
    }
  }
}

extension FileKind {
  /// Throws unless a command may create `file`.
  static func checkIsNew(_ file: String, isForced: Bool) throws(CommandFailure) {
    guard of(file) == .missing || isForced && of(file) == .regular else {
      throw CommandFailure(
        "\(file) exists or is not a regular file; specify a new file, or pass --force",
        status: .usage)
    }
  }
}
