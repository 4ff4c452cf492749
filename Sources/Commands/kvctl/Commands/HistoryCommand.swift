internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct HistoryCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "history", abstract: "Show the previous versions of a key.",
    discussion: """
      Lists versions newest first, back to the key's most recent creation or the end of the \
      retained history (history.keep). Also works for a deleted key. -o json prints one object per \
      line, with untruncated values.

      Examples:
        kvctl history config/motd
        kvctl history config/motd --limit 100 -o json
      """)

  @Argument(help: "Key (accepts escapes such as \\xHH).")
  var key: KeyArgument
  @Option(help: "Maximum number of versions.")
  var limit = 20
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard limit > 0 else { throw ValidationError("--limit must be 1 or more.") }
  }

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    var versions: [(item: KeyValue, time: LogTime?)] = []
    var deletion: (revision: Revision, time: LogTime?)?
    var found = try await client.get(key.bytes)
    if found == nil, let last = try await client.lastDeletion(of: key.bytes) {
      deletion = (last.revision, try? await client.moment(of: last.revision).time)
      found = last.item
    }
    guard var version = found else {
      throw CommandFailure(
        "there is no key \(EscapedText.string(key.bytes)) in the store or its retained history",
        status: .negative)
    }
    while true {
      // Ignore a failed timestamp lookup, because a cluster that has not been upgraded does not
      // record the times of revisions.
      let time = try? await client.moment(of: version.modRevision).time
      versions.append((version, time))
      guard versions.count < limit, version.modRevision > version.createRevision,
        let before = try await self.version(before: version, client)
      else { break }
      version = before
    }
    try print(versions, deletion)
    if versions.count == limit, version.version > 1 {
      Terminal.printError("stopped at --limit \(limit); raise it to see older versions")
    }
  }

  /// Returns the version that preceded `item`, or nil if it has been compacted.
  private func version(
    before item: KeyValue, _ client: KeyValueClient
  ) async throws(ClientError) -> KeyValue? {
    do throws(ClientError) {
      return try await client.get(item.key, revision: Revision(item.modRevision.number - 1))
    } catch {
      guard error.code == .compacted else { throw error }
      return nil
    }
  }

  private func print(
    _ versions: [(item: KeyValue, time: LogTime?)],
    _ deletion: (revision: Revision, time: LogTime?)?
  ) throws {
    var printer = Printer()
    var table = Table([
      ("REVISION", .right), ("WRITTEN", .left), ("VERSION", .right), ("VALUE", .left),
    ])
    if let deletion {
      let number = deletion.revision.number
      if output.format == .json {
        var json = JSONWriter()
        json.beginObject()
        json.member("revision", number)
        if let time = deletion.time { json.member("time_ms", time.milliseconds) }
        json.member("deleted", true)
        json.endObject()
        try printer.line(json.bytes)
      }
      table.add(["\(number)", deletion.time?.utc ?? "-", "-", "(deleted)"])
    }
    for (item, time) in versions {
      guard output.format != .json else {
        var json = JSONWriter()
        json.beginObject()
        json.member("revision", item.modRevision.number)
        if let time { json.member("time_ms", time.milliseconds) }
        json.member("version", item.version)
        json.member("value", data: item.value)
        json.endObject()
        try printer.line(json.bytes)
        continue
      }
      let value = EscapedText.string(item.value)
      table.add([
        "\(item.modRevision.number)", time?.utc ?? "-", "\(item.version)",
        value.count > 100 ? value.prefix(99) + "…" : value,
      ])
    }
    if output.format != .json { for line in table.lines { try printer.line(line) } }
    try printer.flush()
  }
}
