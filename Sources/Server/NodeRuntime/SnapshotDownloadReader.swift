internal import RaftTypes
internal import WriteAheadLog

/// Reads local snapshot files in chunks for client downloads.
///
/// The file stays open until fully read, so a download can finish even if a newer snapshot replaces
/// it. Concurrent downloads of different snapshots reopen the file for each chunk.
///
/// Unchecked `Sendable`: only the transfer thread calls it.
final class SnapshotDownloadReader<Files: FileSystem & Sendable>: @unchecked Sendable {
  private let files: Files
  private var reader: SnapshotReader<Files>?

  init(files: Files) { self.files = files }

  func chunk(_ position: LogPosition, at offset: UInt64, _ count: Int) -> SnapshotDownloadChunk? {
    do throws(LogError) {
      if reader?.descriptor.position != position {
        reader = try SnapshotReader(files, snapshot: position)
      }
      guard let file = reader else { return nil }
      let start = min(Int(clamping: offset), file.size)
      let bytes = try file.fileBytes(count, at: start)
      if start + bytes.count == file.size { reader = nil }
      return SnapshotDownloadChunk(size: UInt64(file.size), bytes: bytes)
    } catch {
      reader = nil
      return nil
    }
  }
}

/// Raw bytes from a snapshot file.
package struct SnapshotDownloadChunk: Sendable {
  /// Length of the whole file.
  package let size: UInt64
  /// Shorter than requested only at the end of the file.
  package let bytes: [UInt8]
}
