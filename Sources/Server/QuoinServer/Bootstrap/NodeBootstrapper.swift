import AdminSupport
import Backups
import BinaryCodec
import Certificates
import ClientProtocol
import ClusterBootstrap
import Determinism
import FoundationEssentials
import KeyValueClient
import KeyValueStore
import Logging
import NetworkTypes
import NodeConfig
import PosixStorage
import ProcessSupport
import RaftTypes
import Replica
import WriteAheadLog

/// Bootstraps a replica automatically: either creates a new cluster with the other initial members
/// (the founders), or requests to join a running cluster (decision 66).
struct NodeBootstrapper: Sendable {
  private let replicas: ReplicaDiscoverySettings
  private let files: PosixFileSystem
  private let backups: BackupSettings?
  private let vips: [Endpoint]
  private let log: Logger

  private static let pollInterval = Duration.milliseconds(250)
  private static let timeout = Duration.seconds(2)

  /// How long to see no sign of an existing cluster before founding one. A failover leaves the VIP
  /// unheld for up to 4 s, and a member that cannot be polled dials this node every second.
  private var requiredSilence: Duration {
    !vips.isEmpty ? .seconds(6) : replicas.successors.isEmpty ? .seconds(3) : .zero
  }

  init(
    _ replicas: ReplicaDiscoverySettings, _ files: PosixFileSystem, backups: BackupSettings?,
    vip: VIPConfiguration, log: Logger
  ) {
    (self.replicas, self.files, self.backups, self.log) = (replicas, files, backups, log)
    vips = vip.networkEndpoints.compactMap { Endpoint("\($0)") }
  }

  private var directory: CertificateDirectory { CertificateDirectory(in: files.root) }

  /// Issues TLS certificates if the data directory is empty. A node that already has data keeps its
  /// existing CA, which may have been rotated. Such a node starts even if `cluster.secret` is
  /// invalid.
  func installCertificates() throws {
    guard try !Paths.exists(files.root + "/identity") else { return checkSecret() }
    let ca = try replicas.secret.loadCA()
    if replicas.isFounder { _ = try replicas.secret.rootPassword() }
    try directory.provision(
      with: ca, for: BasicNodeConfiguration(replicas.id.number, on: replicas.host),
      since: CertificateDirectory.unknownMembership)
  }

  private func secretMatchesInstalledCA() throws -> Bool {
    try replicas.secret.loadCA().fingerprint == directory.ca()?.fingerprint
  }

  private func checkSecret() {
    do {
      let secret = ExternalPath(replicas.secret.directory)
      guard try !secret.wait(for: { Result { try secretMatchesInstalledCA() } }).get() else {
        return
      }
      log.warning(
        """
        cluster.secret does not contain this cluster's CA, so a replica with an empty volume \
        cannot rejoin: update the secret with the CA from kvctl ca export
        """
      )
    } catch {
      log.warning("a replica with an empty volume cannot rejoin: \(error)")
    }
  }

  /// Returns the bootstrap state machine for an unformatted data directory, or nil if this node is
  /// not an initial member (listed in `cluster.founders`), or lacks the permit that it needs.
  func founder(newDisk: DiskIncarnation, needsPermit: Bool) throws -> ClusterBootstrapper? {
    guard replicas.isFounder,
      try !needsPermit || Paths.exists(MembershipRecord.permit(in: files.root))
    else { return nil }
    return try ClusterBootstrapper(
      replicas.id, among: replicas.founders, restores: replicas.backup != nil, on: files,
      newDisk: newDisk)
  }

  /// Polls the other initial members until the bootstrap reaches a step that must be written to
  /// disk, and returns that step.
  /// - Parameter takeCaller: A member of another cluster that has connected since the last call.
  func nextStep(of founder: ClusterBootstrapper, takeCaller: () -> NodeID?) async throws
    -> NodeExitReason
  {
    var reported: String?
    var (silentSince, evidence) = (ContinuousClock.now, String?.none)
    while true {
      if let vip = await occupiedVIP() {
        (silentSince, evidence) = (.now, "a Quoin node responds at the VIP \(vip)")
      } else if let node = takeCaller() {
        (silentSince, evidence) = (.now, "node \(node.number) of an earlier one still runs")
      }
      let silence = evidence == nil ? requiredSilence : max(requiredSilence, .seconds(3))
      let mayCommit = ContinuousClock.now >= silentSince + silence
      var found = await poll(replicas.founders)
      // Poll the other replicas for an existing cluster only if all initial members responded.
      // Until then no new cluster can be created, so the check is unnecessary.
      if found.notes.isEmpty { found.add(await poll(replicas.successors)) }
      let earlierBackups = earlierBackups()
      let reason: String
      switch founder.action(after: found.responses, hasBackups: earlierBackups != nil) {
      case .propose where !mayCommit, .commit where !mayCommit:
        reason =
          evidence.map { "not founding a cluster, because \($0)" }
          ?? "checking that no other cluster exists"
      case .propose(let membership): return .commit(founder, try proposal(for: membership))
      case .commit(let proposal): return .commit(founder, proposal)
      case .found(let proposal):
        if !found.notes.isEmpty {
          log.notice("assuming that these replicas have no data: \(found.list(found.notes.keys))")
        }
        guard proposal.command == nil, let path = replicas.backup else {
          return .found(founder, proposal)
        }
        log.notice("restoring \(path)")
        return .restore(try await read(path), proposal.membership)
      case .join(let cluster):
        reason =
          "cluster \(cluster) exists; its leader will admit this empty volume once a quorum is up"
      case .mismatch:
        reason =
          """
          cannot bootstrap the cluster: cluster.founders or the ports differ from those of \
          node 1; use the same settings on all replicas
          """
      case .needsRestore:
        reason =
          """
          not founding an empty cluster, because \(earlierBackups ?? ""). Start the replicas that \
          still have data, or set cluster.restore. To start empty, set backup.to to a new \
          directory, or run kvctl setup with --reset
          """
      case .wait(let nodes):
        let areFounders = nodes.allSatisfy { $0.number <= replicas.founders.count }
        let subject = areFounders ? "all initial members" : "replicas that may have data"
        let isRejected = nodes.contains { found.responses[$0] == .inconclusive }
        reason =
          "waiting for \(subject): \(found.list(nodes))"
          + (isRejected
            ? "; check that all replicas have the same cluster.secret and correct clocks" : "")
      }
      if reason != reported { log.notice("\(reason)") }
      reported = reason
      try await Task.sleep(for: Self.pollInterval)
    }
  }

  /// Returns a VIP at which a node responds. That reveals an existing cluster even if all of its
  /// initial members have been replaced by other machines.
  private func occupiedVIP() async -> Endpoint? {
    for vip in vips {
      let client = KeyValueClient(ClientConfiguration(endpoints: [vip], deadline: .seconds(1)))
      defer { client.close() }
      if await client.detectNode(at: vip) != nil { return vip }
    }
    return nil
  }

  /// Describes any evidence in the backup directory that a cluster existed before. Returns nil if
  /// there is none.
  private func earlierBackups() -> String? {
    guard let directory = backups?.directory else { return nil }
    do throws(FileSystemError) {
      return try BackupFile.all(in: directory).max { $0.createdAt < $1.createdAt }
        .map { "\(directory) has backups of cluster \($0.cluster)" }
    } catch {
      return "\(directory) may have backups, but cannot be read (\(error))"
    }
  }

  private func read(_ path: String) async throws -> BackedUpState {
    let state: BackedUpState
    do {
      state = try await BackedUpState(
        from: path, at: nil, monitor: LoggingProgressMonitor(log: log))
    } catch {
      throw StartError.unusable("cluster.restore", reason: "\(error)")
    }
    let own = replicas.founders.map(\.clientAddress)
    for member in Set(state.knownMembers) where !own.contains(member.clientAddress) {
      switch await probe(member, triesPeerPort: true) {
      case .absent: continue
      case .node(let node) where node.cluster?.number != state.descriptor.cluster.number: continue
      case .node, .alive, .unknown: try CopyMark.set(true, in: files.root)
      }
      log.warning("node \(member.id.number) of the original may run at \(member.clientAddress)")
      break
    }
    if !state.store.requiresAuthentication {
      log.warning(
        "authentication is disabled because it was disabled in the backup; see kvctl auth enable")
    }
    if let warning = BackedUpState.offSiteWarning(
      directory: backups?.directory, command: backups?.command)
    {
      log.warning("\(warning)")
    }
    return state
  }

  private func proposal(for membership: Membership) throws -> BootstrapProposal {
    BootstrapProposal(
      cluster: ClusterID(.random(in: .min ... .max), epoch: 1), membership: membership,
      time: LogTime(milliseconds: UInt64(max(0, Date().timeIntervalSince1970) * 1000)),
      level: .newest,
      command: try replicas.backup == nil
        ? RootPassword.enablingCommand(replicas.secret.rootPassword()) : nil)
  }

  /// The responses collected by polling other replicas.
  ///
  /// This is a struct rather than a tuple of node ID and `Result` to avoid a Swift 6.3.1 optimizer
  /// bug, which zeroes the ID when a child task returns such a tuple from both branches of a
  /// do-catch.
  private struct PeerPollResponses: Sendable {
    var responses = SortedMap<NodeID, ClusterBootstrapper.PollResponse>()
    /// Diagnostic messages for replicas that reported neither a bootstrap state nor membership in a
    /// cluster.
    var notes = SortedMap<NodeID, String>()

    mutating func add(_ other: PeerPollResponses) {
      for (node, response) in other.responses { responses[node] = response }
      for (node, note) in other.notes { notes[node] = note }
    }

    func list(_ nodes: some Sequence<NodeID>) -> String {
      nodes.map { notes[$0] ?? "node \($0.number) has not committed" }.joined(separator: "; ")
    }
  }

  private func poll(_ members: [MemberEndpoints]) async -> PeerPollResponses {
    await withTaskGroup(of: PeerPollResponses.self) { group in
      for member in members where member.id != replicas.id { group.addTask { await poll(member) } }
      return await group.reduce(into: PeerPollResponses()) { $0.add($1) }
    }
  }

  private func poll(_ member: MemberEndpoints) async -> PeerPollResponses {
    let isFounder = member.id.number <= replicas.founders.count
    let liveness = await probe(member, triesPeerPort: !isFounder)
    var poll = PeerPollResponses()
    var note: String? = "\(liveness)"
    switch liveness {
    case .absent: break
    case .alive, .unknown: poll.responses[member.id] = .inconclusive
    case .node(let node) where isFounder && node.id != member.id:
      note = "is node \(node.id.number): cluster.founders must be the same on all replicas"
    case .node(let node):
      if let cluster = node.cluster {
        (poll.responses[member.id], note) = (.member(of: cluster), nil)
      } else if isFounder, let encoded = node.founding {
        do throws(BinaryDecodingError) {
          (poll.responses[member.id], note) = (
            .empty(try ClusterBootstrapState(decoding: encoded)), nil
          )
        } catch {
          note = "reports an invalid state (\(error)): run the same version on all replicas"
        }
      } else if isFounder {
        note = "is not in its own cluster.founders, or was a member before: see its log"
      }
    }
    poll.notes[member.id] = note.map { "node \(member.id.number) at \(member.clientAddress) \($0)" }
    return poll
  }

  private func probe(_ member: MemberEndpoints, triesPeerPort: Bool) async -> LivenessProbeResult {
    do {
      let client = try client(of: [member])
      guard let endpoint = client.configuration.endpoints.first else {
        return .unknown("its address is not host:port")
      }
      return await client.probe(endpoint, peer: triesPeerPort ? .init(member.peerAddress) : nil)
    } catch {
      return .unknown("\(error)")
    }
  }

  /// Returns the error's message without the suggested fix, because that advice is written for
  /// kvctl users.
  private static func cause(of error: any Error) -> String {
    guard let error = error as? ClientError else { return "\(error)" }
    guard error.cause != .tlsRejected else {
      return "TLS failed; check that all replicas have the same cluster.secret and correct clocks"
    }
    return String(error.message.prefix { $0 != ";" })
  }

  /// Joins a running cluster as a voter if this node is not yet a member, and returns once it is
  /// one. If the node is removed later, it does not rejoin until it restarts.
  /// - Parameter identity: Returns the node's current disk incarnation and cluster ID.
  func enroll(_ identity: @Sendable () -> (disk: DiskIncarnation, cluster: ClusterID?)?) async {
    let others = replicas.founders.filter { $0.id != replicas.id }
    var reported: String?
    while !others.isEmpty, (try? await Task.sleep(for: Self.pollInterval * 2)) != nil {
      guard let (disk, own) = identity() else { continue }
      // If this node has not joined yet and its CA differs from the one in `cluster.secret`,
      // reissue its certificates: the operator may have corrected the secret. `NodeTLSManager`
      // reloads the new files.
      if own == nil, (try? secretMatchesInstalledCA()) == false { try? installCertificates() }
      do {
        let cluster = try client(of: others)
        defer { cluster.close() }
        let view = try await cluster.members()
        guard view.leader != nil, view.isCommitted else { continue }
        if let member = view[replicas.id] {
          if member.disk == disk, [.voter, .learner].contains(member.memberStatus) { return }
          continue
        }
        let running = try await cluster.status().cluster
        guard own ?? running == running else {
          throw CommandFailure(
            "this volume contains data of cluster \(own ?? running), but the initial members "
              + "belong to cluster \(running). If they lost their volumes and founded a new "
              + "cluster, this volume may be the only copy of your data: keep it, and see "
              + "\"Two clusters\" in CONTAINERS.md"
          )
        }
        log.notice("joining cluster \(running)")
        try await cluster.addMember(replicas.own, on: disk, as: .voter)
      } catch {
        let reason = Self.cause(of: error)
        // Log each reason for failing to join only once. An initial member logs only a cluster
        // mismatch here. During bootstrap, `nextStep(of:)` already logs its progress, and
        // afterwards it remains a member even if its peers are unreachable.
        guard reason != reported, !replicas.isFounder || error is CommandFailure else { continue }
        reported = reason
        log.notice("cannot join the cluster yet: \(reason)")
      }
    }
  }

  /// Creates a client that authenticates with the root user's client certificate. Issuing that
  /// certificate requires the CA key, which proves that this replica has `cluster.secret`.
  private func client(of members: [MemberEndpoints]) throws -> KeyValueClient {
    var settings = ClientConfiguration(
      endpoints: members.compactMap { .init("https://" + $0.clientAddress) }, deadline: Self.timeout
    )
    let root = try directory.ca()?.issue(to: .user("root"), at: Date(), validity: 3600)
    settings.encryption = .init(
      authority: try SecretFile.read(directory.caFile, isSecret: false),
      certificate: try root?.chainText, key: root?.keyText)
    settings.encryption.serverName = CertificateAuthority.clusterName
    return KeyValueClient(settings)
  }
}
