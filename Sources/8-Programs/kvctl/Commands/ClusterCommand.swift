internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterBootstrap

struct ClusterCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cluster", abstract: "Run a local cluster; upgrade a cluster or enable TLS.",
    subcommands: [
      ClusterInit.self, ClusterUp.self, Down.self, ClusterUpgrade.self, ClusterSecure.self,
    ])

  struct Down: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Stop a local cluster.",
      discussion: """
        Stops every kvnode that uses these data directories, however it was started. Sends \
        SIGTERM, then SIGKILL after 10 seconds.

        Examples:
          kvctl cluster down
          kvctl cluster down --data restored
        """)

    @OptionGroup var place: ClusterDirectory

    func run() async throws {
      let directory = try Paths.absolute(place.data)
      let places = try LocalCluster.dataDirectories(directory)
      if places.isEmpty { Terminal.complain("there is no cluster in \(directory)") }
      let (ended, killed) = try await ClusterShutdown(of: places).finish()
      var printer = Printer()
      try printer.line(ended == 0 ? "nothing was running" : "stopped \(ended) nodes")
      if !killed.isEmpty {
        let pids = killed.map(String.init).joined(separator: ", ")
        try printer.line("killed, because they did not stop: \(pids)")
      }
      try printer.flush()
    }
  }
}
