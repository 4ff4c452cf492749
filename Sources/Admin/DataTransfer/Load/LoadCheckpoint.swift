internal import AdminJSON
package import AdminSupport
internal import BinaryCodec
internal import DurableFiles
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

/// Records the input prefix that a cluster has acknowledged, so that an interrupted load can
/// resume.
///
/// It includes the cluster ID, because a different or recreated cluster does not have the records.
package struct LoadCheckpoint: Equatable {
  var cluster: ClusterID
  var prefix: InputPosition

  /// Returns nil if the file does not exist, and throws if it cannot be read.
  package static func read(_ path: String) throws(CommandFailure) -> LoadCheckpoint? {
    guard try Paths.exists(path) else { return nil }
    let text = try InputFile(path, monitor: NoOpProgressMonitor()).readAll(limit: 4096)
    guard let state = parse(text) else {
      throw CommandFailure(
        "\(path) is not a state file of kvctl load; specify a different file, or delete it")
    }
    return state
  }

  func write(_ path: String) throws(CommandFailure) {
    do { try DurableFile.write(document, to: path, mode: 0o644, owner: .process) } catch {
      throw CommandFailure(error.description)
    }
  }

  var document: [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("cluster", cluster.description)
    writer.member("records", UInt64(prefix.records))
    writer.member("bytes", prefix.bytes)
    writer.member("crc32c", UInt64(prefix.checksum))
    writer.endObject()
    return writer.bytes + [UInt8(ascii: "\n")]
  }

  static func parse(_ text: Bytes) -> LoadCheckpoint? {
    var scanner = JSONScanner(text)
    var cluster: ClusterID?
    var prefix = InputPosition()
    do throws(JSONError) {
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        switch name {
        case "cluster": cluster = ClusterID(text: try scanner.readString())
        case "records": prefix.records = try scanner.readInt()
        case "bytes": prefix.bytes = try scanner.readUInt64()
        case "crc32c": prefix.checksum = UInt32(truncatingIfNeeded: try scanner.readUInt64())
        default: try scanner.skipValue()
        }
      }
      try scanner.finish()
    } catch {
      return nil
    }
    guard let cluster, prefix.records >= 0 else { return nil }
    return LoadCheckpoint(cluster: cluster, prefix: prefix)
  }
}
