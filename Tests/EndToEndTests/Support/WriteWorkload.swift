import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import Synchronization

/// Clients that write unique keys until stopped, and record the outcome of each write.
final class WriteWorkload: Sendable {
  struct WriteResults: Sendable {
    /// Acknowledged writes, which must never be lost.
    var acknowledged: [String: String] = [:]
    /// The keys of definitely rejected writes, which must never appear.
    var rejected: Set<String> = []
    /// The errors of writes that may have been applied.
    var unknown: [ClientError] = []
    var errors: [ClientError] = []
    var maxRevision = Revision(0)
    /// Writes whose revision did not exceed one that was acknowledged before they were sent.
    var revisionRegressions: [String] = []
  }

  private let shared = Mutex((notes: WriteResults(), isOver: false))
  private let ifUnknown: UnknownOutcomePolicy

  private init(_ ifUnknown: UnknownOutcomePolicy) { self.ifUnknown = ifUnknown }

  var results: WriteResults { shared.withLock { $0.notes } }

  /// Runs one writer per client while `body` runs, and returns the results.
  static func run(
    _ clients: [KeyValueClient], prefix: String, ifUnknown: UnknownOutcomePolicy = .fail,
    _ body: (WriteWorkload) async throws -> Void
  ) async throws -> WriteResults {
    let writers = WriteWorkload(ifUnknown)
    try await withThrowingTaskGroup(of: Void.self) { group in
      for (number, client) in clients.enumerated() {
        group.addTask { await writers.write(client, "\(prefix)\(number)-") }
      }
      do {
        try await body(writers)
      } catch {
        writers.stop()
        throw error
      }
      writers.stop()
      try await group.waitForAll()
    }
    return writers.results
  }

  /// Waits until `count` more writes have been acknowledged.
  func waitForProgress(by count: Int) async throws {
    let before = results.acknowledged.count
    _ = try await eventually("\(count) writes are acknowledged") {
      results.acknowledged.count >= before + count ? true : nil
    }
  }

  private func stop() { shared.withLock { $0.isOver = true } }

  private func write(_ client: KeyValueClient, _ prefix: String) async {
    var number = 0
    while !shared.withLock({ $0.isOver }) {
      number += 1
      let (key, value) = ("\(prefix)\(number)", "value \(number) of \(prefix)")
      let before = shared.withLock { $0.notes.maxRevision }
      do throws(ClientError) {
        let response = try await client.put(key, value, ifUnknown: ifUnknown)
        record(key, value, response.revision, after: before)
      } catch {
        record(key, error)
        try? await Task.sleep(for: .milliseconds(10))
      }
    }
  }

  private func record(_ key: String, _ value: String, _ revision: Revision, after before: Revision)
  {
    shared.withLock { shared in
      shared.notes.acknowledged[key] = value
      shared.notes.maxRevision = max(shared.notes.maxRevision, revision)
      if revision <= before {
        shared.notes.revisionRegressions.append("\(key): \(revision.number) after \(before.number)")
      }
    }
  }

  private func record(_ key: String, _ error: ClientError) {
    shared.withLock { shared in
      shared.notes.errors.append(error)
      switch error.outcome {
      case .notApplied: shared.notes.rejected.insert(key)
      case .applied, .unknown: shared.notes.unknown.append(error)
      }
    }
  }
}
