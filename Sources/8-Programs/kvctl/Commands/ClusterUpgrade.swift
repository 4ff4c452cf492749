internal import ArgumentParser
internal import KeyValueClient
internal import RaftTypes

struct ClusterUpgrade: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "upgrade",
    abstract: "Lets a running cluster use what its newer programs can do.",
    discussion: """
      Run it after the program of every member was replaced and started again, one by one. Until \
      then the cluster works as the older version does, and there is a way back. Afterwards older \
      programs cannot take part any more.
      """)

  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let level = try await KeyValueClient(connection.configuration()).upgrade()
    try Printer.print(
      output.format == .json
        ? #"{"level":\#(level.number)}"# : "the cluster is on \(level)")
  }
}
