internal import ArgumentParser
internal import ClientProtocol
internal import DataTransfer
internal import KeyValueClient

struct RevertCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "revert", abstract: "Makes keys again what they were at a time.",
    discussion: """
      Values that changed since are put back, deleted keys return, and newer keys are deleted. \
      History keeps what was there before, so that a revert can be reverted, too. Keys that had a \
      lease return without one. --dry-run shows what would be done.
      """)

  @Argument(help: "Only keys with this prefix, with escapes; every key is \"\" --all.")
  var prefix: KeyText
  @Option(
    help: ArgumentHelp(
      "The time: '10 minutes ago', 14:05, '2026-12-01 14:05:30'.", valueName: "time"),
    transform: PointInTime.option)
  var at: PointInTime?
  @Option(help: "The revision, in place of a time.")
  var revision: UInt64?
  @Flag(help: "The prefix may be empty: every key there is.")
  var all = false
  @Flag(help: "Only print what would be done: put or delete, a tab, the key.")
  var dryRun = false
  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    guard (at == nil) != (revision == nil) else {
      throw ValidationError("Say --at TIME or --revision NUMBER.")
    }
    guard all || dryRun || !prefix.bytes.isEmpty else {
      throw ValidationError("That is every key of the cluster: add --all to revert them all.")
    }
  }

  func run() async throws {
    let client = try connection.client()
    var past = Revision(revision ?? 0)
    if let at { past = try await client.moment(at: at.time).revision }
    let range = KeyRange.prefix(prefix.bytes)
    var before = client.range(RangeQuery(range: range, revision: past)).makeAsyncIterator()
    var work = Reversion(client, isDryRun: dryRun)
    try await work.run(range) { try await before.next() }
    guard !dryRun else { return }
    try Printer.print("\(work.summary), as of revision \(past.number)")
  }
}
