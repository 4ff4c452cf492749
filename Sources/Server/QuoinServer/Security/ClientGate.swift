import HTTPAPI
import Logging

/// Keeps clients out until the files that secure their access have loaded. The node votes and
/// replicates meanwhile. Confined to the replica loop.
final class ClientGate {
  enum Requirement: CaseIterable { case certificates, auditLog }

  private let log: Logger
  private var reasons: [Requirement: String] = [:]
  weak var workers: IOWorkerPool? { didSet { apply() } }

  init(log: Logger) { self.log = log }

  /// Why clients are not accepted, or nil if they are.
  var reason: String? { Requirement.allCases.lazy.compactMap { self.reasons[$0] }.first }

  func awaits(_ requirement: Requirement) -> Bool { reasons[requirement] != nil }

  func set(_ problem: String?, with requirement: Requirement) {
    guard problem != reasons[requirement] else { return }
    reasons[requirement] = problem
    if let problem { log.error("accepting no clients for now: \(problem)") }
    if reason == nil { log.notice("accepting clients: the TLS and audit files have loaded") }
    apply()
  }

  private func apply() {
    workers?.broadcast { [isOpen = reason == nil] in $0.http.acceptsConnections = isOpen }
  }
}
