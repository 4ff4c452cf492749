internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import Glibc
internal import KeyValueClient
internal import KeyValueStore

struct ClusterRaiseRevisionCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "raise-revision",
    abstract: "Raise the revision above all that were issued before a rollback.",
    discussion: """
      A cluster whose disks were reverted issues revisions again that clients may still hold as \
      fencing tokens, write conditions or watch positions. As a restore does, this command \
      continues at the Unix time in microseconds, and discards the MVCC history. Keys are not \
      affected. It ends the condition rolled_back.

      Examples:
        kvctl cluster raise-revision
      """)

  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let nodes = try await client.status().nodes
    let current = nodes.map(\.revision).max() ?? Revision(0)
    // A node's `rolledBack` message contains the minimum revision that its backups require. Use it
    // if this machine's clock gives a lower one.
    let required = nodes.flatMap(\.conditions).filter { $0.code == .rolledBack }
      .flatMap { $0.message.split(separator: " ").compactMap { UInt64($0) } }
    let byClock = Store.raisedRevision(at: UInt32(clamping: time(nil)), after: current)
    let target = required.reduce(byClock.number, max)
    try await client.raiseRevision(to: Revision(target))
    try Printer.print(
      output.format == .json
        ? #"{"previous":\#(current.number),"revision":\#(target)}"#
        : "raised the revision from \(current.number) to \(target); earlier history is discarded")
  }
}
