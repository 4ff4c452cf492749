internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import DataTransfer
internal import JSONText
internal import KeyValueClient

struct RevertCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "revert", abstract: "Revert keys to an earlier time or revision.",
    discussion: """
      Restores changed and deleted keys from the MVCC history, and deletes keys created since. The \
      changes are ordinary writes, so a revert can itself be reverted. Keys are restored without \
      their leases.

      Examples:
        kvctl revert config/ --at '10 minutes ago' --dry-run
        kvctl revert config/ --revision 4200
      """)

  @Argument(help: "Prefix of the keys to revert (accepts escapes such as \\xHH).")
  var prefix: KeyArgument
  @Option(
    help: ArgumentHelp(
      "Time to revert to: '10 minutes ago', 14:05, '2026-12-01 14:05:30'.", valueName: "time"),
    transform: PointInTime.option)
  var at: PointInTime?
  @Option(help: "Revision to revert to, instead of --at.")
  var revision: UInt64?
  @Flag(help: "Allow an empty prefix, which reverts all keys.")
  var all = false
  @Flag(help: "Print the changes (put or delete, a tab, the key) without applying them.")
  var dryRun = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard (at == nil) != (revision == nil) else {
      throw ValidationError("Specify --at TIME or --revision NUMBER.")
    }
    guard all || dryRun || !prefix.bytes.isEmpty else {
      throw ValidationError("An empty prefix matches every key; add --all to revert them all.")
    }
  }

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    var past = Revision(revision ?? 0)
    if let at { past = try await client.moment(at: at.time).revision }
    let range = KeyRange.prefix(prefix.bytes)
    var before = client.range(RangeQuery(range: range, revision: past)).makeAsyncIterator()
    var reverter = KeyRangeReverter(client, isDryRun: dryRun)
    do { try await reverter.run(range, as: output.format) { try await before.next() } } catch {
      // A relative time would mean a later revision when the command is repeated.
      if at != nil, reverter.restored + reverter.deleted > 0 {
        Terminal.printError("to continue, pass --revision \(past.number) instead of --at")
      }
      throw error
    }
    guard !dryRun else { return }
    try output.print(["\(reverter.summary), as of revision \(past.number)"]) {
      $0.member("revision", past.number)
      reverter.writeCounts(to: &$0)
    }
  }
}
