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
  /// The snapshot's log position, once it is known.
  private var position: LogPosition?
  private let sources: [Endpoint]
  private let target: StagedSnapshotFile
  /// How long to keep retrying without receiving data.
  private let timeout: Duration
  private let monitor: any ProgressMonitor
  private var reached: UInt64 = 0
  private var size: UInt64?

  private static let statusTimeout = Duration.seconds(3)

  /// - Precondition: `sources` is not empty.
  package init(
    _ client: KeyValueClient, _ request: SnapshotRequest, from sources: [Endpoint],
    to target: StagedSnapshotFile, timeout: Duration, monitor: any ProgressMonitor = SilentMonitor()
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
    if case .fromMemory(let index, let reason) = request {
      return try await stream(from: index, because: reason)
    }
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

  /// Downloads the state of the first node that has applied `index`. Each node's stream is
  /// different, so no other node can continue it.
  private mutating func stream(from index: LogIndex, because reason: String) async throws {
    monitor.warn("saving the snapshot from a node's memory, because \(reason)")
    var cause = "no reachable node has all acknowledged writes"
    for source in sources where reached == 0 {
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
          try target.write(bytes, at: reached)
          reached += UInt64(bytes.count)
          monitor.update(share: nil, "\(NumberFormat.bytes(reached)) saved")
        }
      } catch let error as ClientError {
        cause = error.message
      }
    }
    throw CommandFailure("nothing was saved: \(cause); \(reason)", status: .unavailable)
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
        share: Double(reached) / Double(max(1, part.size)), "\(NumberFormat.bytes(reached)) saved")
    }
  }
}
