internal import ClientProtocol
package import Determinism
internal import Exemptions
internal import Faults
package import KeyValueClient
internal import RaftTypes
internal import Synchronization

/// Injects faults of the given kinds, several at a time, and records which of them took effect.
package final class Nemesis: Sendable {
  let nodes: ClusterProcesses
  /// A client for all nodes, used for status and membership requests.
  let client: KeyValueClient
  /// Waits longer, because the leader drains the VIP's clients for up to 2 s before a transfer.
  let transferClient: KeyValueClient
  let claims: FaultTargetReservations
  let stopwatch: Stopwatch
  private let kinds: [NemesisKind]
  private let impairments = Mutex(LinkImpairmentTable())
  private let records = Mutex<[FaultRecord]>([])
  /// The fault kinds that must still be injected before any kind is repeated.
  private let pendingKinds = Mutex<[NemesisKind]>([])
  private let recordedProblems = Mutex<[String]>([])
  private let tally = Mutex(LiveExemptionTally())
  /// How many times a node has been switched between the two kvnode versions.
  let versionsChanged = Atomic<Int>(0)

  package init(
    _ kinds: [NemesisKind], on nodes: ClusterProcesses, client: KeyValueClient,
    _ stopwatch: Stopwatch
  ) {
    self.kinds = kinds
    self.nodes = nodes
    self.client = client
    transferClient = nodes.client(deadline: .seconds(4), replyTimeout: .seconds(4))
    self.stopwatch = stopwatch
    claims = FaultTargetReservations(maxDamaged: (nodes.ids.count - 1) / 2)
  }

  /// Violations that were detected while a fault was active.
  package var problems: [String] { recordedProblems.withLock { $0 } }
  func recordProblem(_ summary: String) { recordedProblems.withLock { $0.append(summary) } }

  var exemptions: LiveExemptionTally { tally.withLock { $0 } }
  func record(_ exemption: LiveExemption, if applies: Bool) {
    tally.withLock { $0.record(exemption, if: applies) }
  }

  /// All attempted faults, in order of completion.
  package var log: [FaultRecord] { records.withLock { $0 } }

  /// Injects faults from up to three concurrent workers until `end`. Returns once all are healed.
  package func run(until end: UInt64, _ random: SeededRandom) async throws {
    var random = random
    let workers = min(kinds.count, 3)
    try await withThrowingTaskGroup(of: Void.self) { group in
      for _ in 0..<workers {
        let random = random.split()
        group.addTask { try await self.runWorker(until: end, random) }
      }
      try await group.waitForAll()
    }
  }

  private func runWorker(until end: UInt64, _ random: SeededRandom) async throws {
    var random = random
    while stopwatch.now < end {
      let kind = next(&random)
      let from = stopwatch.now
      guard let fault = try await begin(kind, &random) else {
        // Another fault is using the required nodes, so retry this kind later.
        postpone(kind)
        try? await Task.sleep(for: .milliseconds(200))
        continue
      }
      let remaining = Duration.nanoseconds(Int64(end) - Int64(stopwatch.now))
      try? await Task.sleep(for: max(.milliseconds(500), min(fault.duration, remaining)))
      let injection = try await fault.heal()
      let record = FaultRecord(
        kind: kind, summary: fault.summary, from: from, to: stopwatch.now, injection: injection)
      records.withLock { $0.append(record) }
      if !record.isInjected { postpone(kind) }
      let pause = 300 + random.below(1500)
      try? await Task.sleep(for: .milliseconds(pause))
    }
  }

  // Returns the next fault kind to inject, in random order. Every kind is chosen once before any
  // kind repeats.
  private func next(_ random: inout SeededRandom) -> NemesisKind {
    let shuffled = kinds.shuffled(&random)
    return pendingKinds.withLock { pendingKinds in
      if pendingKinds.isEmpty { pendingKinds = shuffled }
      return pendingKinds.removeFirst()
    }
  }

  private func postpone(_ kind: NemesisKind) { pendingKinds.withLock { $0.append(kind) } }

  private func begin(
    _ kind: NemesisKind, _ random: inout SeededRandom
  ) async throws(HarnessError) -> ActiveFault? {
    switch kind {
    case .kill: try await kill(&random)
    case .pause: pause(&random)
    case .restart: try await restart(&random)
    case .partition: try await partition(&random)
    case .oneway: try oneWay(&random)
    case .delay, .loss, .bandwidth, .duplicate, .reorder: try degradeNetwork(kind, &random)
    case .transfer: await transfer(&random)
    case .clock: try jumpClock(&random)
    case .flip: try await flipBits(&random)
    case .truncate: try await truncate(&random)
    case .wipe: try await wipe(&random)
    case .member: try await changeMembers(&random)
    case .fullDisk: try fillDisk(&random)
    case .oldCopy: try await restoreOldCopy(&random)
    case .clone: try await clone(&random)
    case .date: try await setWrongDate(&random)
    case .container: try await moveToContainer(&random)
    case .version: try await changeVersion(&random)
    case .large: try await sendLargeRequest(&random)
    }
  }

  /// Impairs `paths` and returns an ID for `removeImpairment`.
  func addImpairment(_ impairment: LinkImpairment, _ paths: [NetworkPath]) throws(HarnessError)
    -> Int
  {
    let id = impairments.withLock { $0.begin(impairment, on: paths) }
    try apply(paths)
    return id
  }

  func removeImpairment(_ id: Int) throws(HarnessError) {
    let paths = impairments.withLock { $0.end(id) }
    try apply(paths)
  }

  private func apply(_ paths: [NetworkPath]) throws(HarnessError) {
    for path in paths {
      try nodes.network.set(impairments.withLock { $0.impairment(on: path) }, on: path)
    }
  }

  /// Returns how much traffic the injected network faults have affected, summed over `paths`.
  func effects(on paths: [NetworkPath]) throws(HarnessError) -> LinkImpairmentCounters {
    var sum = LinkImpairmentCounters()
    for path in paths { sum = sum + (try nodes.network.effects(on: path)) }
    return sum
  }

  /// Returns the current leader, or nil if no node reports one within a second.
  func leader() async -> NodeID? { (try? await client.status())?.leader }
}
