internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import DataTransfer
internal import Glibc
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct LocksCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "locks", abstract: "List locks and elections with their holders and waiters.",
    discussion: """
      OWNER is the value that the client published: the user, host and process of kvctl lock, or a \
      candidate's value. AGE is the time since it requested the lock. kvctl lease revoke LEASE \
      takes a lock from its holder.

      Includes the locks of etcd's clients: keys named NAME/LEASE, and leased keys under /locks/ \
      and /tooz/locks. Reads all key names under the prefix.

      Examples:
        kvctl locks
        kvctl locks jobs/ -o json
      """)

  @Argument(help: "List only names with this prefix (accepts escapes such as \\xHH).")
  var prefix: KeyArgument?
  @OptionGroup var width: WidthOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    // `kvctl locks ls` must not report that there are none.
    let range = KeyRange.prefix(prefix?.meansList == true ? [] : prefix?.bytes ?? [])
    var locks: [LockListing] = []
    for part in try await client.readableParts(
      of: RangeQuery(range: range), monitor: TerminalProgressMonitor())
    {
      locks += try await LockListing.all(in: part, client)
    }
    var times: [Revision: UInt64] = [:]
    for revision in locks.flatMap(\.entries).map(\.item.createRevision) {
      // The time of a revision may no longer be retained.
      times[revision] = try? await client.moment(of: revision).time.milliseconds
    }
    let lines = table(of: locks, times).omitting(width.isWide ? [] : ["TOKEN"]).lines
    try output.print(lines) { json in
      json.member("locks", each: locks) { json, lock in
        json.member("name", data: lock.name)
        json.member("slots", UInt64(lock.slots))
        func write(_ json: inout JSONWriter, _ entry: (item: KeyValue, owner: Bytes)) {
          json.member("key", data: entry.item.key)
          json.member("token", entry.item.createRevision.number)
          json.member("lease", entry.item.lease?.number ?? 0)
          json.member("value", data: entry.owner)
          json.member("requested_ms", orNull: times[entry.item.createRevision])
        }
        json.member("holders", each: Array(lock.entries.prefix(lock.slots)), write)
        json.member("waiting", each: Array(lock.entries.dropFirst(lock.slots)), write)
      }
    }
  }

  private func table(of locks: [LockListing], _ times: [Revision: UInt64]) -> Table {
    var table = Table([
      ("NAME", .left), ("STATE", .left), ("AGE", .right), ("TOKEN", .right), ("LEASE", .right),
      ("OWNER", .left),
    ])
    let now = UInt64(clamping: time(nil)) * 1000
    for lock in locks {
      for (place, (item, value)) in lock.entries.enumerated() {
        let age = times[item.createRevision].map {
          NumberFormat.age(milliseconds: now - min($0, now))
        }
        let owner = value.isEmpty ? "-" : EscapedText.string(value.prefix(200))
        table.add([
          EscapedText.string(lock.name), place < lock.slots ? "holder" : "waiter", age ?? "-",
          "\(item.createRevision.number)", item.lease.map { "\($0.number)" } ?? "-",
          item.lease == nil
            ? "the key \(EscapedText.string(item.key)), which never expires" : owner,
        ])
      }
    }
    return table
  }
}

extension KeyArgument {
  /// Whether this is the word with which other commands list their objects.
  var meansList: Bool { ["ls", "list"].contains(description) }
}
