internal import ClientProtocol
internal import Determinism
internal import Histories
internal import KeyValueClient
internal import RaftTypes
internal import Synchronization

/// Runs a workload with two clients per node, plus two that use the VIP if there is one.
struct WorkloadRunner: Sendable {
  private let workload: any Workload
  private let clients: [WorkloadClient]

  init(_ workload: any Workload, _ stores: [KeyValueClient], _ recording: SharedHistoryRecorder) {
    self.workload = workload
    clients = stores.enumerated().map { number, store in
      WorkloadClient(process: .client(Int64(number)), store: store, recording: recording)
    }
  }

  /// Creates the clients and waits until each has completed a request. A client's first request
  /// needs a slow password check. Without this wait, a busy machine would inject the first faults
  /// before there is any load.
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
      // Pause between operations to limit CPU use, so that the whole test can run on two cores.
      let pause = gotResponse ? 1 + random.below(5) : 20 + random.below(30)
      try? await Task.sleep(for: .milliseconds(pause))
    }
  }

  /// Reads the final state of all keys, sharing the reads among the clients. A client stops after
  /// two failures, and the other clients take over its reads.
  func readAll() async {
    let pending = VerificationReadQueue(workload.finalReads())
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

/// A queue of the end-of-run verification reads that no client has completed yet.
private final class VerificationReadQueue: Sendable {
  typealias Read = @Sendable (WorkloadClient) async -> Bool

  private let reads: Mutex<[Read]>

  init(_ reads: [Read]) { self.reads = Mutex(reads) }

  func take() -> Read? { reads.withLock { $0.popLast() } }
  func requeue(_ read: @escaping Read) { reads.withLock { $0.append(read) } }
}
