internal import ClientProtocol
internal import Determinism
internal import Histories
internal import KeyValueClient
internal import Properties
internal import RaftTypes
internal import Synchronization

/// Tests watches with the set checker. Writing a key adds an element to the set, and reading the
/// set returns the keys that a watch has delivered. Lost or duplicated events therefore appear as
/// missing or duplicated elements.
final class WatchWorkload: Workload {
  let property = ConsistencyProperty.set
  private let keySet = RotatingKeySet("w", width: 1, lifetime: 400)
  /// One watch per client, open from its first read until the run ends.
  private let collectors = Mutex<[HistoryProcess: WatchEventCollector]>([:])

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    let set = keySet.keys()[0]
    guard random.chance(3, in: 4) else { return await read(set, client) }
    let value = keySet.nextValue()
    return await client.record("add", key: .text(set), .integer(value)) { () throws(ClientError) in
      try await client.store.write("\(set)/\(value)", "")
      return .ok(nil)
    }
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] {
    keySet.groups.map { group in { await self.read(group[0], $0) } }
  }

  private func read(_ set: String, _ client: WorkloadClient) async -> Bool {
    let collector = collectors.withLock { collectors in
      let collector = collectors[client.process] ?? WatchEventCollector(client.store)
      collectors[client.process] = collector
      return collector
    }
    return await client.record("read", key: .text(set)) { () throws(ClientError) in
      // Write a marker key. Once the watch reaches the marker's revision, it must have delivered
      // every earlier write.
      let marker = try await client.store.put("w/mark", "\(client.process)", ifUnknown: .sendAgain)
      return .ok(.list(try await collector.elements(of: set, upTo: marker.revision)))
    }
  }
}

/// Runs a watch and accumulates its events.
private final class WatchEventCollector: Sendable {
  private struct State {
    var lastRevision = Revision(0)
    var elements: [String: [HistoryValue]] = [:]
  }

  private let state = Mutex(State())
  private let task = Mutex<Task<Void, Never>?>(nil)

  init(_ client: KeyValueClient) {
    let watchTask = Task { [weak self] in
      while !Task.isCancelled, let lastRevision = self?.state.withLock({ $0.lastRevision }) {
        do throws(ClientError) {
          for try await change in client.watch(.prefix("w/"), from: lastRevision.next) {
            guard let self else { return }
            self.record(change)
          }
        } catch {
          try? await Task.sleep(for: .milliseconds(50))
        }
      }
    }
    task.withLock { $0 = watchTask }
  }

  deinit { task.withLock { $0?.cancel() } }

  private func record(_ change: RevisionEvents) {
    state.withLock { state in
      for event in change.events {
        let path = event.keyText.split(separator: "/")
        guard path.count == 4, let element = Int64(path[3]) else { continue }
        let set = path[..<3].joined(separator: "/")
        state.elements[set, default: []].append(.integer(element))
        // Record an out-of-order event as a duplicate, so that the checker reports it.
        if change.revision <= state.lastRevision { state.elements[set]?.append(.integer(element)) }
      }
      state.lastRevision = max(state.lastRevision, change.revision)
    }
  }

  func elements(
    of set: String, upTo revision: Revision
  ) async throws(ClientError) -> [HistoryValue] {
    let end = ContinuousClock.now + .seconds(10)
    while .now < end {
      let found = state.withLock { $0.lastRevision >= revision ? $0.elements[set] ?? [] : nil }
      if let found { return found }
      try? await Task.sleep(for: .milliseconds(5))
    }
    throw ClientError(
      .timeout, "the watch does not come to \(revision.number)", outcome: .notApplied,
      retryable: true)
  }
}
