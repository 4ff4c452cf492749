internal import ClientProtocol
internal import Determinism
internal import Histories
internal import KeyValueClient
internal import RaftTypes
internal import Synchronization

/// The clients of a run: two at each node, and two at the virtual address if there is one.
struct WorkloadRunner: Sendable {
  private let workload: any Workload
  private let clients: [WorkloadClient]

  init(_ workload: any Workload, _ stores: [KeyValueClient], _ recording: SharedHistoryRecorder) {
    self.workload = workload
    clients = stores.enumerated().map { number, store in
      WorkloadClient(process: .client(Int64(number)), store: store, recording: recording)
    }
  }

  /// Returns when every client has been served once. Each node must verify the password first,
  /// which on a busy machine would last into the faults and leave them without load.
  static func connect(to nodes: ClusterProcesses) async throws(HarnessError) -> [KeyValueClient] {
    let endpoints = nodes.ids.map(nodes.endpoint) + (nodes.virtualAddress.map { [$0] } ?? [])
    let stores = (endpoints + endpoints).map {
      nodes.client(at: [$0], asRoot: false, deadline: .seconds(2), replyTimeout: .seconds(1))
    }
    let deadline = ContinuousClock.now + .seconds(30)
    for store in stores {
      while (try? await store.text("a/none") ?? "") == nil {
        guard .now < deadline else {
          throw HarnessError("a client is not served before the faults")
        }
        try? await Task.sleep(for: .milliseconds(50))
      }
    }
    return stores
  }

  var problems: [String] { workload.problems }

  /// Runs all clients until the recording ends.
  func run(_ random: SeededRandom) async {
    var random = random
    await withTaskGroup(of: Void.self) { group in
      for client in clients {
        let random = random.split()
        group.addTask { await self.run(client, random) }
      }
    }
  }

  private func run(_ client: WorkloadClient, _ random: SeededRandom) async {
    var random = random
    while !client.recording.isFinished {
      let gotResponse = await workload.performOperation(client, &random)
      // Pause so that two cores suffice for the nodes, clients and faults.
      let pause = gotResponse ? 1 + random.below(5) : 20 + random.below(30)
      try? await Task.sleep(for: .milliseconds(pause))
    }
  }

  /// Distributes the final reads over the clients. A client whose endpoint keeps failing leaves
  /// them to the others.
  func readAll() async {
    let pending = PendingReads(workload.finalReads())
    await withTaskGroup(of: Void.self) { group in
      for client in clients {
        group.addTask {
          var attemptsLeft = 2
          while attemptsLeft > 0, let read = pending.take() {
            guard await !read(client) else { continue }
            attemptsLeft -= 1
            pending.requeue(read)
          }
        }
      }
    }
  }
}

/// The final reads that no client has completed yet.
private final class PendingReads: Sendable {
  typealias Read = @Sendable (WorkloadClient) async -> Bool

  private let reads: Mutex<[Read]>

  init(_ reads: [Read]) { self.reads = Mutex(reads) }

  func take() -> Read? { reads.withLock { $0.popLast() } }
  func requeue(_ read: @escaping Read) { reads.withLock { $0.append(read) } }
}
