package import AdminSupport
package import Certificates
internal import ClientProtocol
internal import ClusterBootstrap
internal import FoundationEssentials
internal import Glibc
internal import KeyValueClient
package import RaftTypes

/// Rotates the cluster's CA from a member's machine. Every step is idempotent.
///
/// A planned rotation makes three passes over all members: trust the new CA, sign with it, and stop
/// trusting the old one. Each pass ends before the next begins, so any two nodes can always
/// connect.
package struct CARotation {
  private let directory: String
  private let localNode: LocalNode
  private let monitor: any ProgressMonitor
  private let dialer: Dialer
  private static let timeout: Duration = .seconds(10)

  /// - Parameter directory: The parent of the data directories of this machine's nodes.
  package init(in directory: String, monitor: any ProgressMonitor, dialer: Dialer)
    throws(CommandFailure)
  {
    self.directory = try Paths.absolute(directory)
    self.dialer = dialer
    localNode = try LocalNode.withCA(in: directory)
    self.monitor = monitor
  }

  package var certificateDirectory: CertificateDirectory { localNode.certificateDirectory }

  /// The CA that this machine's node signs with.
  package func current() throws -> CertificateAuthority {
    guard let ca = try certificateDirectory.ca() else {
      throw CommandFailure(
        "CA private key not found in \(certificateDirectory.path); run this command on another "
          + "member"
      )
    }
    return ca
  }

  // MARK: Planned rotation

  /// Makes every member trust a new CA in addition to the current one.
  /// - Parameter abandoning: whether to discard an unfinished rotation that was started on another
  ///   member.
  package func begin(abandoning: Bool) async throws -> CACertificate {
    let pending = try certificateDirectory.rotation()
    guard pending?.isCompromised != true else {
      throw CommandFailure(
        "replacement of a compromised CA is in progress; to complete it, run kvctl ca rotate "
          + "--finish")
    }
    let own = try [current(), pending?.next].compactMap { $0.map(CACertificate.init) }
    guard try abandoning || certificateDirectory.trustedCAs().allSatisfy(own.contains) else {
      throw CommandFailure(
        "a CA rotation was started on another member (kvctl ca show reports it on that "
          + "member); run kvctl ca rotate --finish there, or repeat with --yes to abandon it; "
          + "nothing was changed")
    }
    let next = try pending?.next ?? .generate()
    try certificateDirectory.record(.init(next: next, isCompromised: false))
    try await update(members(), trusting: oldAndNewCAs(next))
    return CACertificate(next)
  }

  /// Completes the rotation: every member switches to the new CA, `next`, and stops trusting the
  /// old one.
  package func finish(_ next: CertificateAuthority) async throws {
    guard try certificateDirectory.trustedCAs().contains(CACertificate(next)) else {
      try certificateDirectory.record(nil)
      throw CommandFailure(
        "the CA rotation started on this machine was interrupted or abandoned, so clients do "
          + "not have the new CA; start again with kvctl ca rotate; nothing was changed")
    }
    // Update the local node last. The update requests are signed with the local node's current CA,
    // so that CA must not change until all other members have been updated.
    let members = try await members().sorted {
      $0.id.number != localNode.id && $1.id.number == localNode.id
    }
    if try CACertificate(current()) != CACertificate(next) {
      // Distribute both CAs again, because members that joined after `begin` trust only the old CA.
      try await update(members, trusting: oldAndNewCAs(next))
      try await update(members, trusting: oldAndNewCAs(next).reversed(), signingWith: next)
    }
    try await update(members, trusting: [CACertificate(next)])
    try certificateDirectory.record(nil)
  }

  private func oldAndNewCAs(_ next: CertificateAuthority) throws -> [CACertificate] {
    let (old, new) = (try CACertificate(current()), CACertificate(next))
    return try old == new ? certificateDirectory.trustedCAs() : [old, new]
  }

  private func members() async throws -> [MembershipResponse.Member] {
    try await localNode.adminClient(within: Self.timeout, dialer: dialer).members().members
  }

  private func update(
    _ members: [MembershipResponse.Member], trusting trusted: [CACertificate],
    signingWith next: CertificateAuthority? = nil
  ) async throws {
    dialer.encrypt(try ClientCertificates(of: certificateDirectory))
    let step = try CARotationStep(trusting: trusted, signingWith: next, by: current())
    for member in members {
      guard let endpoint = Endpoint(member.clientAddress) else { continue }
      do throws(ClientError) {
        try await dialer.client(endpoint, within: Self.timeout)
          .updateCA(step.text, signature: step.signature)
      } catch {
        throw CommandFailure(
          "cannot update the CA of node \(member.id.number): \(error.message). All members must be "
            + "updated; start or remove that node, and repeat the command",
          status: CommandFailure.Status(error), cause: error.cause)
      }
    }
  }

  // MARK: Compromised CA

  /// Starts replacing a compromised CA by installing a new CA on this machine's nodes. The new CA
  /// is not sent to any other member.
  /// - Returns: one token per remaining member, which that member uses to fetch the new CA.
  package func beginCompromised() async throws -> [(node: NodeID, token: JoinToken)] {
    let members = try await members()
    let local = try LocalNode.all(in: directory).map(\.id)
    guard let address = members.first(where: { $0.id.number == localNode.id })?.clientAddress else {
      throw CommandFailure(
        """
        node \(localNode.id) is not a member of its cluster; run this command on a current member \
        (see kvctl member ls)
        """
      )
    }
    let pending = try certificateDirectory.rotation()
    let next = try (pending?.isCompromised == true ? pending?.next : nil) ?? .generate()
    try certificateDirectory.record(.init(next: next, isCompromised: true))
    try await install(next)
    return try members.filter { !local.contains($0.id.number) }.map {
      ($0.id, try certificateDirectory.makeToken(for: $0.id.number, at: address, Date()))
    }
  }

  /// Fetches and installs the CA that replaces a compromised one. The server is verified by the new
  /// CA's fingerprint in the token, not by the old CA.
  package func adoptReplacement(_ token: JoinToken) async throws {
    let isRepeated = try current().fingerprint == token.fingerprint
    try await install(isRepeated ? current() : NodeEnrollment.redeem(token, dialer: dialer).ca)
    // Discard any pending planned rotation, because its new CA key may have been stolen too.
    if try certificateDirectory.rotation()?.isCompromised == false {
      try certificateDirectory.record(nil)
    }
  }

  /// Stops the local nodes, installs `ca`, and restarts them if systemd manages them. Stopping
  /// closes any connections that an attacker opened using the compromised CA.
  private func install(_ ca: CertificateAuthority) async throws {
    let nodes = try LocalNode.all(in: directory)
    let isManaged = localNode.isInstalled && SystemdController.isPresent
    if isManaged { try await SystemdController.stop() }
    for node in nodes {
      guard let process = try NodeProcess.running(on: node.data) else { continue }
      try process.signal(SIGTERM)
      let end = ContinuousClock.now + ClusterShutdown.timeout
      while !process.hasExited {
        if .now > end { try process.signal(SIGKILL) }
        try await Task.sleep(for: .milliseconds(50))
      }
    }
    for node in nodes { try node.certificateDirectory.replace(with: ca) }
    guard !isManaged else { return try await SystemdController.start() }
    monitor.warn("the nodes in \(directory) were stopped: start them again")
  }

  /// Gives root a new password and invalidates every login token.
  /// - Returns: the file with the password; nil if the cluster has no user root.
  package func finishCompromised() async throws -> String? {
    // Use a longer timeout: with the maximum number of users, revoking login tokens takes ten large
    // log entries.
    let cluster = try localNode.adminClient(within: Self.timeout * 6, dialer: dialer)
    let users = try await cluster.users()
    var file: String?
    if users.contains(where: { $0.name == "root" }) {
      let (password, stored) = (RootPassword.generate(), RootPassword(in: directory))
      try await cluster.setPassword(password, ofUser: "root")
      try stored.replace(with: password)
      file = stored.file
    }
    do throws(ClientError) { try await cluster.revokeTokens() } catch {
      throw CommandFailure(
        "cannot invalidate the login tokens: \(error.message); then run kvctl ca rotate --finish "
          + "again", status: CommandFailure.Status(error), cause: error.cause)
    }
    try certificateDirectory.record(nil)
    return file
  }
}
