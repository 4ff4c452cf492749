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

      An argument that ends in a letter or digit needs --single-key or --prefix. Exits with 3 if \
      no key matches, then or now.

      Examples:
        kvctl revert config/ --at '10 minutes ago' --dry-run
        kvctl revert config/ --revision 4200
        kvctl revert --single-key users/1 --revision 4200
      """)

  @Argument(
    help: ArgumentHelp(
      "Prefix of the keys to revert, or one key (accepts escapes such as \\xHH).",
      valueName: "prefix"))
  var keys: KeyArgument?
  @Flag(help: "Revert only the key with exactly this name.")
  var singleKey = false
  @Flag(help: "Revert every key that begins with the argument.")
  var prefix = false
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

  private var selection: KeySelection {
    get throws {
      // Name the right flag, because users try `--key users/1`, which is the TLS key file.
      guard let keys else { throw ValidationError("Specify a prefix, or --single-key KEY.") }
      return try KeySelection(keys, isPrefix: prefix, isKey: singleKey)
    }
  }

  func validate() throws {
    guard (at == nil) != (revision == nil) else {
      throw ValidationError("Specify --at TIME or --revision NUMBER.")
    }
    try selection.confirm(all: all || dryRun, to: "revert")
  }

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let point = at.map(HistoryPoint.time) ?? .revision(revision ?? 0)
    let past = try await point.revision(in: client)
    let range = try selection.range
    var before = client.range(RangeQuery(range: range, revision: past)).makeAsyncIterator()
    if !dryRun { InterruptSignal.watch() }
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
