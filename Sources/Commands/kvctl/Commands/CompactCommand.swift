internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

struct CompactCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "compact", abstract: "Discard the MVCC history before a revision.",
    discussion: """
      Reads at older revisions then fail. Current values are not affected. By default, the latest \
      1000 revisions are kept, so that an accidental delete can still be undone (kvctl revert). \
      --keep 1 keeps only the current revision. If the leader then stays at its memory.limit, it \
      also starts a new revision, which frees the keys that the last one deleted.

      Examples:
        kvctl compact
        kvctl compact --keep 100000
        kvctl compact 4200
      """)

  @Argument(help: "Oldest revision to keep.")
  var revision: UInt64?
  @Option(help: "Number of recent revisions to keep. Default: 1000.")
  var keep: UInt64?
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard revision == nil || keep == nil else {
      throw ValidationError("Specify a revision or --keep, not both.")
    }
    guard keep != 0 else { throw ValidationError("--keep must be at least 1.") }
  }

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let oldest: Revision
    if let revision {
      oldest = Revision(revision)
      try await client.compact(before: oldest)
    } else {
      let before = try await client.node().oldestRevision ?? Revision(1)
      let compacted = try await Self.compact(client, keeping: keep ?? 1000)
      if keep == nil, compacted <= before {
        Terminal.printError("nothing was discarded: up to 1000 revisions are kept; see --keep")
      }
      if keep == 1, try await Self.staysAtMemoryLimit(client) {
        // Keys deleted in the latest revision are freed only once a newer revision exists. Puts
        // fail at the memory limit, so create one by raising the revision.
        try await client.raiseRevision(to: compacted.next)
        oldest = try await Self.compact(client, keeping: 1)
        if try await Self.staysAtMemoryLimit(client) {
          Terminal.printError(
            "warning: the leader is still at its memory.limit. Freed memory can take a while to "
              + "be returned; if writes keep failing, delete more keys, or raise the limit")
        }
      } else {
        oldest = compacted
      }
    }
    try Printer.print(
      output.format == .json
        ? #"{"oldest":\#(oldest.number)}"# : "history begins at revision \(oldest.number)")
  }

  /// Whether the leader is still at its memory limit after it had time to free the history.
  private static func staysAtMemoryLimit(_ client: KeyValueClient) async throws -> Bool {
    let deadline = ContinuousClock.now + Limits.memoryReleaseWait
    while true {
      let status = try await client.status()
      let isFull = status.nodes.contains { $0.role == .leader && $0.has(.memoryFull) }
      guard isFull else { return false }
      guard ContinuousClock.now < deadline else { return true }
      try await Task.sleep(for: .milliseconds(250))
    }
  }

  /// Compacts the history to the last `count` revisions and returns the oldest revision that
  /// remains. That revision is newer than requested if the history was already shorter.
  private static func compact(
    _ client: KeyValueClient, keeping count: UInt64
  ) async throws(ClientError) -> Revision {
    // Get the current revision from an empty transaction, which, unlike a read, requires no key
    // permissions.
    let newest = try await client.transact(
      Transaction(compare: [], success: [], failure: []), ifUnknown: .sendAgain
    ).revision
    let wanted = Revision(newest.number > count ? newest.number - count + 1 : 1)
    let present = try await client.node().oldestRevision ?? Revision(1)
    // After a raise from feature level 1, the revision before `present` can still be readable.
    guard wanted >= present, wanted > Revision(1) else { return present }
    do throws(ClientError) {
      try await client.compact(before: wanted)
      return wanted
    } catch {
      // Nothing needed compacting, so the missing permission is not an error.
      if error.code == .permissionDenied, wanted == present { return present }
      // Another compaction may have gone further in the meantime.
      guard error.code == .compacted, let oldest = try await client.node().oldestRevision else {
        throw error
      }
      return max(wanted, oldest)
    }
  }
}
