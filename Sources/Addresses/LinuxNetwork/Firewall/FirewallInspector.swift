import Determinism
import Glibc
package import NetworkTypes
internal import ProcessSupport

/// Detects that another program's firewall blocks a service, by evaluating its rules. This needs no
/// traffic, so it also works on a standby (decision 69).
///
/// A call does a few milliseconds of the pending work and returns the latest result, so the caller
/// must keep calling. Sockets are opened on first use, in the calling thread's network namespace.
package final class FirewallInspector {
  private final class Inspection {
    let traffic: ServiceTraffic
    let createdAt: Instant
    var queriedAt = Instant(nanoseconds: 0)
    var result: Result<String?, NetworkError> = .failure(FirewallInspector.inProgress)
    var expiry = Instant(nanoseconds: 0)
    /// The digest of the rules at the start of the latest evaluation.
    var digest: Int?
    /// Nil unless the inspection is queued.
    var nextBackend: Int?

    init(_ traffic: ServiceTraffic, at now: Instant) { (self.traffic, createdAt) = (traffic, now) }
  }

  static let inProgress = NetworkError.refused(operation: "check the firewall", code: EINPROGRESS)

  private let monitor: FirewallMonitor
  private let resolver = PacketPathResolver()
  private var budget = CPUBudget(perCall: Limits.Firewall.evaluationTimePerCall)
  private var inspections: [ServiceTraffic: Inspection] = [:]
  /// First in, first out, so that the first calls of every burst cannot use up the budget.
  private var queue: [Inspection] = []
  private var nextCleanup = Instant(nanoseconds: 0)

  package init(_ socket: NFTablesSocket) { monitor = FirewallMonitor(socket) }

  /// The cause and the command to run, if the service or one of its backends is certain to be
  /// blocked for usual clients. Throws EINPROGRESS for up to two seconds, until the first result.
  package func problem(for traffic: ServiceTraffic) throws(NetworkError) -> String? {
    try problem(for: traffic, at: BootClock.now())
  }

  func problem(for traffic: ServiceTraffic, at now: Instant) throws(NetworkError) -> String? {
    do { return try result(for: traffic, at: now) } catch {
      guard error == Self.inProgress, let inspection = inspections[traffic],
        now >= inspection.createdAt + Limits.Firewall.firstResultTimeout
      else { throw error }
      return nil
    }
  }

  /// Throws EINPROGRESS for as long as there is no result.
  package func result(for traffic: ServiceTraffic) throws(NetworkError) -> String? {
    try result(for: traffic, at: BootClock.now())
  }

  func result(for traffic: ServiceTraffic, at now: Instant) throws(NetworkError) -> String? {
    if now >= nextCleanup { cleanUp(at: now) }
    try monitor.update(at: now)
    let inspection = inspections[traffic] ?? addInspection(of: traffic, at: now)
    inspection.queriedAt = now
    guard let ruleset = monitor.ruleset else { throw Self.inProgress }
    if ruleset.baseChains.isEmpty {
      (inspection.result, inspection.expiry) = (.success(nil), now)
      return nil
    }
    let isStale = inspection.digest != monitor.digest || now >= inspection.expiry
    if isStale, inspection.nextBackend == nil {
      inspection.nextBackend = 0
      queue.append(inspection)
    }
    if !queue.isEmpty { try budget.run(at: now) { evaluateNextBackend(in: ruleset, at: now) } }
    return try inspection.result.get()
  }

  private func addInspection(of traffic: ServiceTraffic, at now: Instant) -> Inspection {
    let inspection = Inspection(traffic, at: now)
    inspections[traffic] = inspection
    return inspection
  }

  private func cleanUp(at now: Instant) {
    let isInUse = { (it: Inspection) in now < it.queriedAt + Limits.Firewall.idleLifetime }
    for (traffic, inspection) in inspections where !isInUse(inspection) {
      inspections[traffic] = nil
    }
    queue = queue.filter(isInUse)
    resolver.invalidate()
    nextCleanup = now + Limits.Firewall.scanInterval
  }

  /// Returns whether there is more to do.
  private func evaluateNextBackend(in ruleset: FirewallRuleset, at now: Instant) -> Bool {
    guard let inspection = queue.first, let index = inspection.nextBackend else { return false }
    if index == 0 { inspection.digest = monitor.digest }
    let traffic = inspection.traffic
    let backend = traffic.backends.dropFirst(index).first
    let result = Result { () throws(NetworkError) -> String? in
      try resolver.firstPacket(of: traffic, to: backend)
        .flatMap { FirewallEvaluator.drop(of: $0, in: ruleset) }
        .map { FirewallAdvice(drop: $0, traffic: traffic, backend: backend).message }
    }
    if result == .success(nil), index + 1 < traffic.backends.count {
      inspection.nextBackend = index + 1
    } else {
      (inspection.result, inspection.nextBackend) = (result, nil)
      inspection.expiry = now + Limits.Firewall.resultLifetime
      queue.removeFirst()
    }
    return !queue.isEmpty
  }
}
