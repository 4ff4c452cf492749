internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterBootstrap

struct ClusterCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cluster",
    abstract: "Creates, starts and stops a cluster on this machine; upgrades any.",
    subcommands: [
      ClusterInit.self, ClusterUp.self, Down.self, ClusterUpgrade.self, ClusterSecure.self,
    ])

  struct Down: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Stops every kvnode that runs on these data directories.",
      discussion: "However it was started. SIGTERM first; SIGKILL for what is there 10 s later.")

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
