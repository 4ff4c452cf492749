internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Histories
internal import KeyValueClient
internal import RaftTypes
internal import Synchronization

/// Runs a workload with two clients per node, plus two that use the VIP if there is one.
final class WorkloadRunner: Sendable {
  /// The two configurations that one client of the history uses, one operation at a time.
  struct ClientPair: Sendable {
    /// Gives up early, so that faults cause many retries and unknown outcomes.
    let shortTimeout: KeyValueClient
    /// Waits for as long as a recovered cluster may take to respond.
    let longTimeout: KeyValueClient

    init(_ make: (_ deadline: Duration, _ replyTimeout: Duration) -> KeyValueClient) {
      shortTimeout = make(.seconds(2), .seconds(1))
      longTimeout = make(Limits.longClientTimeout, Limits.longClientTimeout)
    }
  }

  private let workload: any Workload
  private let pairs: [ClientPair]
  private let recording: SharedHistoryRecorder
  private let isRecovering = Atomic(false)

  init(_ workload: any Workload, _ pairs: [ClientPair], _ recording: SharedHistoryRecorder) {
    self.workload = workload
    self.pairs = pairs
    self.recording = recording
  }

  /// Creates the clients and waits until each has completed a request and is logging in.
  ///
  /// A password check takes seconds on a busy machine. Without this wait, the first faults would
  /// precede the load, and a client without a token would wait for a restarted node's check.
  static func connect(to nodes: ClusterProcesses) async throws(HarnessError) -> [ClientPair] {
    let endpoints = nodes.ids.map(nodes.endpoint) + (nodes.virtualAddress.map { [$0] } ?? [])
    let pairs = (endpoints + endpoints).map { endpoint in
      ClientPair { nodes.client(at: [endpoint], asRoot: false, deadline: $0, replyTimeout: $1) }
    }
    try await completeOneRequest(withEachOf: pairs)
    if nodes.security != nil {
      try? await Task.sleep(for: Limits.clientLoginDelay)
      try await completeOneRequest(withEachOf: pairs)
    }
    return pairs
  }

  private static func completeOneRequest(withEachOf pairs: [ClientPair]) async throws(HarnessError)
  {
    let deadline = ContinuousClock.now + .seconds(30)
    // Only a success leads to a login, and a `get` of a missing key is answered with an error.
    let query = RangeQuery(range: .key(Array("a/none".utf8)[...]))
    for store in pairs.flatMap({ [$0.longTimeout, $0.shortTimeout] }) {
      while (try? await store.page(query)) == nil {
        guard .now < deadline else {
          throw HarnessError("a client is not served before the faults")
        }
        try? await Task.sleep(for: .milliseconds(50))
      }
    }
  }

  var problems: [String] { workload.problems }
  var exemptions: LiveExemptionTally { workload.exemptions }

  /// Makes all later operations use the long timeout, because their failures count against the run.
  func beginRecovery() { isRecovering.store(true, ordering: .relaxed) }

  /// Runs all clients until the recording ends.
  func run(_ random: SeededRandom) async {
    var random = random
    await withTaskGroup(of: Void.self) { group in
      for number in pairs.indices {
        let random = random.split()
        group.addTask { await self.runClient(number, random) }
      }
    }
  }

  private func client(_ number: Int, usesLongTimeout: Bool) -> WorkloadClient {
    let store = usesLongTimeout ? pairs[number].longTimeout : pairs[number].shortTimeout
    return WorkloadClient(process: .client(Int64(number)), store: store, recording: recording)
  }

  private func runClient(_ number: Int, _ random: SeededRandom) async {
    var random = random
    while !recording.isFinished {
      // Recovery must be measured with connections and tokens that went through the faults.
      let usesLongTimeout = isRecovering.load(ordering: .relaxed) || random.chance(1, in: 4)
      let client = client(number, usesLongTimeout: usesLongTimeout)
      let gotResponse = await workload.performOperation(client, &random)
      // Pause between operations to limit CPU use, so that the whole test can run on two cores.
      let pause = gotResponse ? 1 + random.below(5) : 20 + random.below(30)
      try? await Task.sleep(for: .milliseconds(pause))
    }
  }

  /// Reads the final state of all keys, sharing the reads among the clients. A client stops after
  /// two failures, and the other clients take over its reads.
  /// - Returns: A violation if reads remain, which might have revealed a lost write.
  func readAll() async -> [String] {
    let pending = VerificationReadQueue(workload.finalReads())
    await withTaskGroup(of: Void.self) { group in
      for number in pairs.indices {
        let client = client(number, usesLongTimeout: true)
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
    return pending.count == 0 ? [] : ["no client completed \(pending.count) of the final reads"]
  }
}

/// A queue of the end-of-run verification reads that no client has completed yet.
private final class VerificationReadQueue: Sendable {
  typealias Read = @Sendable (WorkloadClient) async -> Bool

  private let reads: Mutex<[Read]>

  init(_ reads: [Read]) { self.reads = Mutex(reads) }

  var count: Int { reads.withLock { $0.count } }

  func take() -> Read? { reads.withLock { $0.popLast() } }
  func requeue(_ read: @escaping Read) { reads.withLock { $0.append(read) } }
}
