internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterBootstrap
internal import JSONText

struct ClusterCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cluster", abstract: "Run a local cluster; upgrade a cluster or enable TLS.",
    subcommands: [
      ClusterInitCommand.self, ClusterUpCommand.self, Down.self, ClusterUpgradeCommand.self,
      ClusterSecureCommand.self, ClusterWaitCommand.self, ClusterRaiseRevisionCommand.self,
      Secret.self,
    ])

  struct Secret: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Create the shared secret from which founders create a cluster.",
      discussion: """
        Writes a CA (tls.crt, tls.key) and a password for root (root-password). Existing files are \
        kept. See docs/guides/AUTOMATION.md and docs/guides/CONTAINERS.md.

        Examples:
          kvctl cluster secret ./quoin-secret
        """)

    @Argument(
      help: ArgumentHelp(
        """
        Directory to write the secret to. Give it to each node as the setting cluster.secret.
        """, valueName: "dir"))
    var directory: String
    @OptionGroup var output: OutputOptions

    func run() throws {
      let secret = ClusterSecretDirectory(directory)
      let isNew = try secret.create()
      let state = isNew ? "created" : "kept"
      try output.print(["\(state) the secret; the root password is in \(secret.passwordFile)"]) {
        $0.member("created", isNew)
        $0.member("password_file", secret.passwordFile)
      }
    }
  }

  struct Down: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Stop a local cluster.",
      discussion: """
        Stops every kvnode that uses these data directories, however it was started. Sends \
        SIGTERM, then SIGKILL after 15 seconds.

        Examples:
          kvctl cluster down
          kvctl cluster down --data restored
        """)

    @OptionGroup var dataDirectory: DataDirectoryOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let directory = try Paths.absolute(dataDirectory.data)
      let paths = try LocalCluster.dataDirectories(directory)
      guard !paths.isEmpty else {
        try output.print { $0.member("stopped", 0 as UInt64) }
        return Terminal.printError(
          "there is no cluster in \(directory), so nothing was stopped; specify its directory "
            + "with --data")
      }
      let (ended, killed) = try await ClusterShutdown(of: paths).finish()
      let pids = killed.map(String.init).joined(separator: ", ")
      try output.print(
        [ended == 0 ? "nothing was running" : "stopped \(ended) nodes"]
          + (killed.isEmpty ? [] : ["killed processes that did not stop after SIGTERM: \(pids)"])
      ) { $0.member("stopped", UInt64(ended)) }
    }
  }
}
