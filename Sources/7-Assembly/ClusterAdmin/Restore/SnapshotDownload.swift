package import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
package import KeyValueClient
internal import RaftTypes

/// Downloads one snapshot. Its bytes are the same on every node, so the next node continues where
/// one fails.
package struct SnapshotDownload {
  private let client: KeyValueClient
  private let request: SnapshotRequest
  /// Which snapshot it is, as soon as that is known.
  private var position: LogPosition?
  private let sources: [Endpoint]
  private let target: SnapshotTarget
  /// How long to go on without a byte.
  private let timeout: Duration
  private let monitor: any ProgressMonitor
  private var reached: UInt64 = 0
  private var size: UInt64?

  /// - Precondition: `sources` is not empty.
  package init(
    _ client: KeyValueClient, _ request: SnapshotRequest, from sources: [Endpoint],
    to target: SnapshotTarget, timeout: Duration, monitor: any ProgressMonitor = SilentMonitor()
  ) {
    precondition(!sources.isEmpty, "SnapshotDownload: nobody to ask")
    self.client = client
    self.request = request
    if case .exactly(let position) = request { self.position = position }
    self.sources = sources
    self.target = target
    self.timeout = timeout
    self.monitor = monitor
  }

  /// Returns when the file is complete.
  package mutating func run() async throws {
    defer { monitor.clear() }
    var attempt = 0
    var lastByte = ContinuousClock.now
    while reached != size {
      let before = reached
      do {
        try await fetch(from: sources[attempt % sources.count])
        guard reached > before else {
          throw CommandFailure(
            "\(sources[attempt % sources.count]) sent no snapshot data; run kvctl snapshot "
              + "save again")
        }
      } catch let error as ClientError {
        if reached > before { lastByte = .now }
        // Every node is tried once, however long the first was silent.
        guard attempt + 1 < sources.count || .now - lastByte < timeout else { throw error }
        attempt += 1
        // A lagging node has the snapshot a moment later.
        try await Task.sleep(for: .milliseconds(100))
      }
    }
  }

  private mutating func fetch(from source: Endpoint) async throws {
    try await client.downloadSnapshot(position, from: reached, at: source) { part in
      guard !monitor.isInterrupted else { throw CommandFailure("interrupted") }
      if case .newest(let index) = request, part.position.index < index {
        throw ClientError(
          .notFound, "\(source) does not have the snapshot yet", outcome: .notApplied,
          retryable: true)
      }
      let wanted = position ?? part.position
      guard part.position == wanted, part.offset == reached, size.map({ $0 == part.size }) ?? true
      else {
        throw CommandFailure(
          "\(source) sent a file other than \(wanted); run kvctl snapshot save again")
      }
      position = wanted
      try target.write(part.bytes, at: part.offset)
      size = part.size
      reached += UInt64(part.bytes.count)
      monitor.update(
        share: Double(reached) / Double(max(1, part.size)), "\(Figures.bytes(reached)) saved")
    }
  }
}
