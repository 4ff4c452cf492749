package import AdminSupport
package import Certificates
internal import ClusterBootstrap
internal import FoundationEssentials
package import KeyValueClient
internal import RaftTypes

/// Enables TLS on this machine's running nodes by updating their certificate directories, which the
/// nodes poll.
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
  /// - Parameter token: a token with which to fetch the CA from another machine. If nil, a new CA
  ///   is created.
  package func begin(token: String?) async throws {
    try await issueCertificates(token: token)
    for node in nodes where try node.certificateDirectory.desiredModes() == .off {
      try node.certificateDirectory.setDesiredModes(.both)
    }
    try await wait { $0.modes.clients != .off && $0.modes.members != .off }
  }

  /// Throws unless every member presents a CA that this machine trusts. Any other member would be
  /// disconnected once TLS becomes mandatory.
  package func checkAreReady(_ members: [MembershipResponse.Member]) async throws {
    guard let directory = nodes.first?.certificateDirectory, directory.hasCA else {
      throw CommandFailure(
        "TLS has not been set up on this machine; first run kvctl cluster secure without --finish")
    }
    let trusted = try directory.trustedCAs()
    for member in members {
      guard let endpoint = Endpoint(member.clientAddress) else { continue }
      let presented = try? await ServerCertificateFetcher.fetch(
        endpoint, serverName: CertificateAuthority.clusterName, within: .seconds(5))
      guard
        !(presented ?? []).compactMap(CACertificate.init(der:)).contains(where: trusted.contains)
      else { continue }
      throw CommandFailure(
        "node \(member.id.number) at \(endpoint) is down or does not have this CA, and would "
          + "be disconnected; on that machine, run the command that kvctl cluster secure prints "
          + "for it; nothing was changed")
    }
  }

  /// Waits until TLS has replaced every plaintext connection between members.
  package func waitForPeerConnections() async throws { try await wait { $0.plain == 0 } }

  /// Sets the final TLS modes and waits until the nodes have applied them.
  package func finish(with modes: TLSModes) async throws {
    for node in nodes { try node.certificateDirectory.setDesiredModes(modes) }
    try await wait { $0.modes == modes }
  }

  private func issueCertificates(token: String?) async throws {
    let missing = nodes.filter { !$0.certificateDirectory.hasCA }
    guard !missing.isEmpty else { return }
    let ca: CertificateAuthority
    if let known = try nodes.first(where: { $0.certificateDirectory.hasCA })?.certificateDirectory
      .ca()
    {
      ca = known
    } else if let token {
      guard let token = JoinToken(token) else {
        throw CommandFailure(
          "the token is invalid; copy and paste the entire token", status: .usage)
      }
      ca = try await NodeEnrollment.redeem(token, dialer: dialer).ca
    } else {
      ca = try .generate()
    }
    for node in missing {
      // List only the host of the node's client address in the certificate. The node later reissues
      // the certificate with its other addresses.
      try node.certificateDirectory.write(
        ca, for: .node(node.id, since: 0), hosts: node.client.map { [$0.host] } ?? [],
        at: Date())
    }
  }

  private func wait(
    until isReached: ((modes: TLSModes, plain: Int)) -> Bool
  ) async throws {
    let end = ContinuousClock.now + Self.timeout
    for node in nodes where try NodeProcess.running(on: node.data) != nil {
      while try !isReached(node.certificateDirectory.appliedModes()) {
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
