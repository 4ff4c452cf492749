package import Determinism

/// Everything in a replica that could grow without bound, and why it does not.
package struct Limits: Hashable, Sendable {
  /// Proposals that a founder remembers; each new one takes a wiped disk.
  static let foundingCommitments = 8
  /// Calls under way, of this node's clients and of other nodes'. At 20,000 a second and the
  /// default timeout of 5 s even a cluster that answers nothing refuses early rather than late.
  package var calls = 16_384
  /// Long reads that are under way on their own thread. Each keeps the records that were replaced
  /// since it began. One takes some milliseconds, so the last of a full queue still comes in time.
  package var scans = 256
  /// What one step applies, in the items of `WorkBudget`: some 10 ms.
  package var workAtOnce = 5000
  /// Clients that follow changes: some 500 bytes each.
  package var watches = 100_000
  /// Applied command bytes after which the leader proposes a snapshot mark: as many as the state
  /// has (dissertation §5.1.2), but not less than this, so that small states do not write snapshots
  /// all the time. This much fills a segment of the log and takes a start half a second.
  package var markBytesLeast: UInt64 = 64 << 20
  /// For a larger state no more than this, or this part of it if that is more. To apply a byte
  /// takes a start some four times as long as to load one, so a start applies for some seconds, or
  /// for as long as it loads. Snapshots write at most four bytes for each that is applied, unless
  /// many small entries bring the mark.
  package var markBytesMost: UInt64 = 1 << 30
  package var markPart: UInt64 = 4
  /// The same for the number of entries: as many as records, but not less than this.
  package var markEntriesLeast: UInt64 = 200_000
  /// The same for bytes by which the log's files grew, padding included: when small entries are
  /// written one at a time, each takes 4 KiB.
  package var markDiskBytesLeast: UInt64 = 256 << 20
  /// A mark comes early when nothing was applied for this long, and so many command bytes and such
  /// a part of the state since the last mark. With an eighth, clients that write in bursts cause at
  /// most eight bytes of snapshots for each of theirs.
  package var quiet = TimeSpan.seconds(2)
  /// With this many calls since then a node is not quiet: reads need the processors that a snapshot
  /// takes.
  package var quietCalls = 2000
  package var quietBytesLeast: UInt64 = 16 << 20
  package var quietPart: UInt64 = 8
  /// Applied command bytes since the last mark from which on a node that stops writes a snapshot:
  /// what is less is applied within 0.1 s at the next start.
  package var lastSnapshotLeast: UInt64 = 16 << 20
  /// Bytes of one snapshot chunk: 256 KiB are 2 ms of a 1 Gbit/s link.
  package var chunkBytes = 256 << 10
  /// Remarks that a node makes on itself, and bytes of one: some long sentences.
  static let remarks = 8
  static let remark = 1000
  /// Remarks about other recovery epochs, which leave room for the rest.
  static let epochRemarks = 3
  /// Other epochs that are remembered from incoming connections, which anybody can open.
  static let incomingEpochs = 8
  /// How long a sighting of another epoch alerts: several scrapes of a monitoring system.
  static let epochAlert = TimeSpan.seconds(60)
  /// Longest time a call may ask for, in milliseconds.
  package var timeoutMilliseconds: UInt32 = 120_000

  package init() {}
}
