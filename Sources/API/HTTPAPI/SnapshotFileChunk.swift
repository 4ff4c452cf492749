package import BinaryCodec
package import RaftTypes

/// A request to read a byte range of a snapshot file.
package struct SnapshotReadRequest: Hashable, Sendable {
  /// The snapshot's log position, or nil for this node's latest snapshot.
  package var position: LogPosition?
  /// The byte offset in the file.
  package var offset: UInt64
  /// The maximum number of bytes to read. Set by `SnapshotFileStream`.
  package var count = 0

  package init(position: LogPosition?, offset: UInt64) {
    self.position = position
    self.offset = offset
  }
}

/// A byte range read from a snapshot file.
package struct SnapshotFileChunk: Hashable, Sendable {
  package let position: LogPosition
  /// Length of the whole file.
  package let size: UInt64
  /// The bytes read. There are fewer than requested only at the end of the file.
  package let bytes: Bytes

  package init(position: LogPosition, size: UInt64, bytes: Bytes) {
    self.position = position
    self.size = size
    self.bytes = bytes
  }
}

/// Receives the result of a snapshot read. It is retained until the read completes, even if the
/// download was canceled.
package protocol SnapshotChunkReceiver: AnyObject {
  /// - Parameter chunk: Nil if this node does not have the snapshot or cannot read it.
  func receive(_ chunk: SnapshotFileChunk?)
}

extension HTTPNodeDelegate {
  /// The default implementation, which reports that the node has no snapshot.
  package func read(_ request: SnapshotReadRequest, for receiver: any SnapshotChunkReceiver) {
    receiver.receive(nil)
  }
}
