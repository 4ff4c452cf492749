package import AdminSupport
package import Certificates
internal import ClusterBootstrap
internal import FoundationEssentials
package import KeyValueClient
internal import RaftTypes

/// Enables TLS on the running nodes of this machine, which pick the change up from their
/// directories.
package struct TLSRollout {
  /// How long nodes may take to apply a change; they check every two seconds.
  private static let timeout: Duration = .seconds(30)

  private let nodes: [LocalNode]
  private let monitor: any ProgressMonitor
  private let dialer: Dialer

  package init(_ nodes: [LocalNode], monitor: any ProgressMonitor, dialer: Dialer) {
    self.nodes = nodes
    self.dialer = dialer
    self.monitor = monitor
  }

  /// Issues certificates, and waits until the nodes accept both TLS and plaintext.
  /// - Parameter token: fetches the CA from another machine; without it, a new CA is made.
  package func begin(token: String?) async throws {
    try await issueCertificates(token: token)
    for node in nodes where try node.folder.wanted() == .off { try node.folder.want(.both) }
    try await wait { $0.modes.clients != .off && $0.modes.members != .off }
  }

  /// Throws unless these members have this machine's CA: without it, `finish` would cut them off.
  package func checkAreReady(_ members: [MembershipAnswer.Member]) async throws {
    guard let folder = nodes.first?.folder, folder.isMade else {
      throw CommandFailure(
        "TLS has not been set up on this machine; first run kvctl cluster secure without --finish")
    }
    let trusted = try folder.trustedAuthorities()
    for member in members {
      guard let endpoint = Endpoint(member.clientAddress) else { continue }
      let shown = try? await ShownCertificates.ask(
        endpoint, serverName: Authority.clusterName, within: .seconds(5))
      guard !(shown ?? []).compactMap(TrustedAuthority.init(der:)).contains(where: trusted.contains)
      else { continue }
      throw CommandFailure(
        "node \(member.id.number) at \(endpoint) is down or does not have this CA, and would "
          + "be disconnected; on that machine, run the command that kvctl cluster secure prints "
          + "for it; nothing was changed")
    }
  }

  /// Waits until TLS has replaced every plaintext connection between members.
  package func waitForPeerConnections() async throws { try await wait { $0.plain == 0 } }

  /// Sets the final modes, and waits until the nodes apply them.
  package func finish(with modes: EncryptionModes) async throws {
    for node in nodes { try node.folder.want(modes) }
    try await wait { $0.modes == modes }
  }

  private func issueCertificates(token: String?) async throws {
    let missing = nodes.filter { !$0.folder.isMade }
    guard !missing.isEmpty else { return }
    let authority: Authority
    if let known = try nodes.first(where: { $0.folder.isMade })?.folder.authority() {
      authority = known
    } else if let token {
      guard let token = JoinToken(token) else {
        throw CommandFailure(
          "the token is invalid; copy and paste the entire token", status: .usage)
      }
      authority = try await Enrollment.redeem(token, dialer: dialer).authority
    } else {
      authority = try .made()
    }
    for node in missing {
      // The node adds its other addresses itself.
      try node.folder.write(
        authority, for: .node(node.id, since: 0), hosts: node.client.map { [$0.host] } ?? [],
        at: Date())
    }
  }

  private func wait(
    until isReached: ((modes: EncryptionModes, plain: Int)) -> Bool
  ) async throws {
    let end = ContinuousClock.now + Self.timeout
    for node in nodes where try NodeProcess.running(on: node.data) != nil {
      while try !isReached(node.folder.applied()) {
        guard ContinuousClock.now < end, !monitor.isInterrupted else {
          throw CommandFailure(
            "node \(node.id) did not switch its TLS mode: see its log, remove tls.clients and "
              + "tls.members from its configuration, and repeat the command")
        }
        try? await Task.sleep(for: .milliseconds(100))
      }
    }
  }
}
