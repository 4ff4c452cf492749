internal import ArgumentParser
internal import KeyValueClient
internal import RaftTypes

struct ClusterUpgrade: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "upgrade", abstract: "Finalize a rolling upgrade by raising the feature level.",
    discussion: """
      Run this after every member has been restarted with the new binary. Until you run it, the \
      cluster behaves like the previous version and can be rolled back. Afterwards, older \
      binaries cannot join the cluster.

      Examples:
        kvctl cluster upgrade
      """)

  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let level = try await KeyValueClient(connection.configuration()).upgrade()
    try Printer.print(
      output.format == .json
        ? #"{"level":\#(level.number)}"# : "the cluster is at feature level \(level.number)")
  }
}
