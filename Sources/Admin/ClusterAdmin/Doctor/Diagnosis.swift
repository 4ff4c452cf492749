package import AdminSupport
package import ClientProtocol
package import ClusterHealth
package import RaftTypes

/// The result of `kvctl doctor`: the cluster's assessment, combined with the hosts' checks.
package struct Diagnosis: Sendable {
  package struct Finding: Sendable {
    package var problem: ClusterAssessment.Problem
    package var evidence: [String] = []
  }

  /// A check, and the node that ran it. Nil stands for this machine, if it has no node.
  package struct Observation: Sendable, CustomStringConvertible {
    package let node: NodeID?
    package let check: HostCheck

    package init(_ node: NodeID?, _ check: HostCheck) { (self.node, self.check) = (node, check) }

    package var description: String { "\(node?.description ?? "this machine") \(check.message)" }
  }

  /// Nil if no node returned its status.
  package let assessment: ClusterAssessment?
  package let observations: [Observation]
  /// Outages first, and causes before their effects.
  package private(set) var findings: [Finding]
  package private(set) var notes: [String]

  /// - Parameter statusError: why there is no status, although a cluster is expected.
  package init(
    _ status: ClusterStatus?, statusError: CommandFailure? = nil, _ observations: [Observation]
  ) {
    assessment = status.map(ClusterAssessment.init)
    self.observations = observations
    findings = (assessment?.problems ?? []).map { Finding(problem: $0) }
    // A node that rejects this command's credentials or its use of TLS may serve everyone else.
    let isMistake = statusError.map {
      $0.status != .unavailable || [.tlsRequired, .tlsRejected, .tlsProtocol].contains($0.cause)
    }
    if let statusError {
      var problem = ClusterAssessment.Problem(
        .noStatus, statusError.message, isOutage: isMistake == false)
      if isMistake == true {
        problem.remedy =
          "correct the login or TLS options, or run kvctl doctor as root on a member, without "
          + "options or a context"
      }
      findings.append(Finding(problem: problem))
    }
    notes = observations.filter { $0.check.result == .note }.map(\.description)
    if let status, let assessment { notes += Self.notes(on: status, assessment) }
    let isDown = isMistake == false || assessment?.writes ?? .working != .working
    for observation in observations { add(observation, duringOutage: isDown) }
    // A node whose own port is blocked reports healthy peers as unreachable. Drop those findings.
    if findings.contains(where: { $0.problem.code == .portClosed }) {
      findings.removeAll { $0.problem.code == .peerUnreachable && $0.evidence.isEmpty }
    }
    findings = [true, false].flatMap { isOutage in
      HealthCode.allCases.flatMap { code in
        findings.filter { $0.problem.code == code && $0.problem.isOutage == isOutage }
      }
    }
  }

  /// Adds a check as evidence to the finding that it explains. A failed check that explains none
  /// becomes a new finding.
  private mutating func add(_ observation: Observation, duringOutage: Bool) {
    let check = observation.check
    func index(of node: NodeID?, _ codes: HealthCode...) -> Int? {
      findings.firstIndex { $0.problem.node == node && codes.contains($0.problem.code) }
    }
    guard let code = check.code else {
      guard check.name == HostCheck.peerPort, let silent = index(of: check.peer, .nodeUnreachable)
      else { return }
      findings[silent].problem.remedy = "read the node's log, and restart it"
      return findings[silent].evidence.append(
        "\(observation), so it is frozen or rejects its peers")
    }
    let node = suspect(in: observation)
    if code == .portClosed,
      let silent = index(of: node, .nodeUnreachable, .peerUnreachable)
        ?? index(of: check.peer, .nodeUnreachable, .peerUnreachable)
        ?? index(of: observation.node, .linkDown)
    {
      return findings[silent].evidence.append(observation.description)
    }
    let isOutage = duringOutage && code < .noQuorum
    let known = findings.firstIndex { $0.problem.code == code && $0.problem.node == node }
    if let known,
      check.peer != nil || assessment?.problems.contains(findings[known].problem) == true
    {
      findings[known].evidence.append(observation.description)
    } else if let summary = Self.summary(ofPathProblem: code) {
      let problem = ClusterAssessment.Problem(code, of: node, summary, isOutage: isOutage)
      findings.append(Finding(problem: problem, evidence: [observation.description]))
    } else {
      let message = node == nil ? observation.description : check.message
      findings.append(Finding(problem: .init(code, of: node, message, isOutage: isOutage)))
    }
  }

  /// The node to blame for a failed network check: the end that appears in more such failures.
  private func suspect(in observation: Observation) -> NodeID? {
    guard let peer = observation.check.peer, let node = observation.node else {
      return observation.node
    }
    let failures = observations.filter { $0.check.code == observation.check.code }
    func count(_ id: NodeID) -> Int { failures.count { $0.check.peer == id || $0.node == id } }
    guard count(node) == count(peer) else { return count(node) > count(peer) ? node : peer }
    // On a tie, blame a closed port on its owner. Other faults are symmetric, so pick a fixed end.
    return observation.check.code == .portClosed ? peer : max(node, peer)
  }

  private static func summary(ofPathProblem code: HealthCode) -> String? {
    switch code {
    case .portClosed: "has connections to or from other members that fail"
    case .pathMTU: "has a network path that drops full-sized packets"
    case .networkSlow: "is too far from other voters for the profile"
    case _: nil
    }
  }

  private static func notes(on status: ClusterStatus, _ assessment: ClusterAssessment) -> [String] {
    var notes: [String] = []
    if status.nodes.allSatisfy({ $0.reachable && $0.makesBackups == false }) {
      notes.append("no node makes backups: set backup.to on one")
    }
    if assessment.writes == .working, assessment.toleratedFailures == 0 {
      notes.append("writes stop if one more voter fails")
    }
    return notes
  }
}
