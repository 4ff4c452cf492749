package import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
package import KeyValueClient
internal import RaftTypes

/// Downloads a snapshot. The file is identical on every node, so a failed download resumes from
/// another node.
package struct SnapshotDownload {
  private let client: KeyValueClient
  private let request: SnapshotRequest
  /// The snapshot's log position, once it is known.
  private var position: LogPosition?
  private let sources: [Endpoint]
  private let target: StagedSnapshotFile
  /// How long to keep retrying without receiving data.
  private let timeout: Duration
  private let monitor: any ProgressMonitor
  private var receivedBytes: UInt64 = 0
  private var size: UInt64?

  private static let statusTimeout = Duration.seconds(3)

  /// - Precondition: `sources` is not empty.
  package init(
    _ client: KeyValueClient, _ request: SnapshotRequest, from sources: [Endpoint],
    to target: StagedSnapshotFile, timeout: Duration,
    monitor: any ProgressMonitor = NoOpProgressMonitor()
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

  /// Downloads the whole snapshot into the staging file.
  package mutating func run() async throws {
    defer { monitor.clear() }
    if case .fromMemory(let index, let reason) = request {
      return try await stream(from: index, because: reason)
    }
    var attempt = 0
    var lastByte = ContinuousClock.now
    while receivedBytes != size {
      let before = receivedBytes
      do {
        try await fetch(from: sources[attempt % sources.count])
        guard receivedBytes > before else {
          throw CommandFailure(
            "\(sources[attempt % sources.count]) sent no snapshot data; run kvctl snapshot "
              + "save again")
        }
      } catch let error as ClientError {
        if receivedBytes > before { lastByte = .now }
        // Try every node at least once, even if the timeout has already elapsed.
        guard attempt + 1 < sources.count || .now - lastByte < timeout else { throw error }
        attempt += 1
        // Pause before retrying, because a lagging node may not have written the snapshot yet.
        try await Task.sleep(for: .milliseconds(100))
      }
    }
  }

  /// Streams the in-memory state of the first node that has applied `index`. Streams differ between
  /// nodes, so a failed download cannot resume from another node.
  private mutating func stream(from index: LogIndex, because reason: String) async throws {
    monitor.warn("saving the snapshot from a node's memory, because \(reason)")
    var cause = "no reachable node has all acknowledged writes"
    for source in sources where receivedBytes == 0 {
      do {
        var configuration = client.configuration
        (configuration.endpoints, configuration.deadline) = ([source], Self.statusTimeout)
        let node = KeyValueClient(configuration)
        defer { node.close() }
        let id = try await node.node().id
        let own = try await node.status().nodes.first { $0.id == id }
        guard let own, own.appliedIndex >= index else { continue }
        return try await client.streamSnapshot(at: source) { bytes in
          guard !monitor.isInterrupted else { throw CommandFailure("interrupted") }
          try target.write(bytes, at: receivedBytes)
          receivedBytes += UInt64(bytes.count)
          monitor.update(share: nil, "\(NumberFormat.bytes(receivedBytes)) saved")
        }
      } catch let error as ClientError where error.code != .permissionDenied {
        cause = error.message
      }
    }
    // A leaderless node's error does not reveal whether access was denied or it has no state.
    let advice =
      index == .zero
      ? "check that you are logged in as a user with the role root. If so, the node may have had "
        + "no leader since it crashed, and has no state to send: copy its data directory instead"
      : reason
    throw CommandFailure("nothing was saved: \(cause); \(advice)", status: .unavailable)
  }

  private mutating func fetch(from source: Endpoint) async throws {
    try await client.downloadSnapshot(position, from: receivedBytes, at: source) { part in
      guard !monitor.isInterrupted else { throw CommandFailure("interrupted") }
      if case .newest(let index) = request, part.position.index < index {
        throw ClientError(
          .notFound, "\(source) does not have the snapshot yet", outcome: .notApplied,
          retryable: true)
      }
      let wanted = position ?? part.position
      guard part.position == wanted, part.offset == receivedBytes,
        size.map({ $0 == part.size }) ?? true
      else {
        throw CommandFailure(
          "\(source) sent a file other than \(wanted); run kvctl snapshot save again")
      }
      position = wanted
      try target.write(part.bytes, at: part.offset)
      size = part.size
      receivedBytes += UInt64(part.bytes.count)
      monitor.update(
        share: Double(receivedBytes) / Double(max(1, part.size)),
        "\(NumberFormat.bytes(receivedBytes)) saved")
    }
  }
}
