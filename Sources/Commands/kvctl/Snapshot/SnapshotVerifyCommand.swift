internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterBootstrap
internal import Determinism
internal import JSONText
internal import KeyValueStore
internal import RaftTypes
internal import WriteAheadLog

struct SnapshotVerifyCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "verify", abstract: "Verify a snapshot's checksums and state hash.",
    discussion: """
      Loads the state as a node would and recomputes its hash. Exits with 1 if the file is \
      corrupt, and with 2 if it is unreadable or not a snapshot.

      Examples:
        kvctl snapshot verify backup.snap
      """)

  @Argument(help: "Snapshot file, from snapshot save or a node's snapshots/ directory.")
  var file: String
  @OptionGroup var output: OutputOptions

  func run() throws {
    let source = try SnapshotSource(file, monitor: TerminalProgressMonitor())
    let store: Store
    do throws(LogError) { store = try source.load() } catch {
      throw SnapshotSource.failure(error, file)
    }
    do throws(LogError) { try source.check() } catch .damaged(let damage) {
      throw CommandFailure(
        "\(file) is corrupt at byte \(damage.offset): \(damage.finding); its data is complete and "
          + "can be restored, but save a new snapshot")
    } catch { throw SnapshotSource.failure(error, file) }
    var printer = Printer()
    switch output.format {
    case .simple, .table: for line in Self.lines(source, store) { try printer.line(line) }
    case .json: try printer.line(Self.document(source, store))
    }
    try printer.flush()
  }

  private static func lines(_ source: SnapshotSource, _ store: Store) -> [String] {
    let descriptor = source.descriptor
    let position = descriptor.position
    var lines = [
      "cluster    \(descriptor.cluster)",
      "position   entry \(position.index.number) of term \(position.term.number), written "
        + descriptor.logTime.utc,
      "state      \(NumberFormat.counted(store.statistics.keys, "key")) at revision "
        + "\(store.revision.number), hash \(NumberFormat.hash(store.stateHash))",
      "bytes      \(NumberFormat.grouped(source.size))",
    ]
    for member in descriptor.membership.members.values {
      let role = descriptor.membership.isVoter(member.id) ? "voter" : "learner"
      lines.append(
        "member     \(member.id.number)=\(member.peerAddress)/\(member.clientAddress), \(role)")
    }
    lines.append(Terminal.styled("sound", .green))
    return lines
  }

  private static func document(_ source: SnapshotSource, _ store: Store) -> [UInt8] {
    let descriptor = source.descriptor
    var json = JSONWriter()
    json.beginObject()
    json.member("cluster", String(descriptor.cluster.number, radix: 16))
    json.member("epoch", descriptor.cluster.epoch)
    json.member("term", descriptor.position.term.number)
    json.member("index", descriptor.position.index.number)
    json.member("time_ms", descriptor.logTime.milliseconds)
    json.member("revision", store.revision.number)
    json.member("keys", UInt64(store.statistics.keys))
    json.name("state_hash")
    json.value(hexadecimal: store.stateHash)
    json.member("bytes", UInt64(source.size))
    json.name("members")
    json.beginArray()
    for member in descriptor.membership.members.values {
      json.beginObject()
      json.member("id", member.id.number)
      json.member("peer", member.peerAddress)
      json.member("client", member.clientAddress)
      json.member("voter", descriptor.membership.isVoter(member.id))
      json.endObject()
    }
    json.endArray()
    json.endObject()
    return json.bytes
  }
}
