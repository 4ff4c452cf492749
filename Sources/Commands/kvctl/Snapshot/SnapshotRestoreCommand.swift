internal import ArgumentParser
internal import Certificates
internal import ClusterAdmin
internal import ClusterBootstrap
internal import Epochs
internal import JSONText
internal import KeyValueClient
internal import KeyValueStore
internal import RaftTypes
internal import WriteAheadLog

struct SnapshotRestoreCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore", abstract: "Create a cluster's data directories from a snapshot.",
    discussion: """
      To restore keys in a running cluster, use kvctl restore FILE --prefix PREFIX instead.

      Without --node, creates DIR/n1, DIR/n2, … for all members. Start them with kvctl cluster \
      up, or copy them to their machines.

      With --node, creates DIR for that member only, and prints the command for each other \
      member. All members must be restored from the same snapshot file.

      By default, the restored cluster keeps the original cluster ID but gets a higher recovery \
      epoch (generation number). It therefore rejects nodes that still have the old data. Target \
      directories must be empty or not exist.

      With --new-cluster, or if an original member still runs, the result is a copy. It claims no \
      service address or VIP until kvctl address enable.

      If the snapshot has authentication enabled, the cluster uses TLS, with the CA from --ca or a \
      new one. Otherwise, a cluster on loopback addresses serves only you and root, and members \
      on a network need --ca, --secure or --plain.

      Examples:
        kvctl snapshot restore backup.snap --data restored \\
          --members 1=127.0.0.1:7491/127.0.0.1:7481 --new-cluster
        kvctl snapshot restore backup.snap --data /var/lib/quoin/n1 --node 1 \\
          --ca quoin-ca.pem \\
          --members 1=10.0.0.1:7380/10.0.0.1:7379,2=10.0.0.2:7380/10.0.0.2:7379
      """)

  @Argument(help: "Snapshot file, from snapshot save or a node's snapshots/ directory.")
  var file: String
  @Option(help: "Directory to create.")
  var data: String
  @Option(
    help: ArgumentHelp(
      "All members, as ID=PEER_ADDRESS/CLIENT_ADDRESS.",
      valueName: "id=host:port/host:port,…"))
  var members: String
  @Option(help: ArgumentHelp("Create only this node's data directory.", valueName: "id"))
  var node: NodeIDArgument?
  @Option(
    help: ArgumentHelp(
      """
      With --node: the ID that this command printed when it restored the first member. Valid \
      for one day.
      """, valueName: "id"))
  var restoreId: String?
  @Option(
    help: """
      Recovery epoch of the restored cluster: a number that rises with each recovery or restore, \
      to keep out nodes with older data. Default: the snapshot's plus one.
      """)
  var epoch: UInt64?
  @Flag(help: "Create a separate cluster that can run alongside the original.")
  var newCluster = false
  @Option(
    help: ArgumentHelp(
      """
      Without --node: loopback address and port that the leader serves as a virtual IP \
      (VIP), or none. Default: none.
      """,
      valueName: "host:port"))
  var vip: String?
  @Option(help: ArgumentHelp("Use TLS with this CA, from kvctl ca export.", valueName: "file"))
  var ca: String?
  @Flag(help: "Use TLS with a new CA. The default if the snapshot has authentication enabled.")
  var secure = false
  @Flag(help: "Serve everyone who can reach the cluster, without TLS.")
  var plain = false
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard epoch == nil || !newCluster else {
      throw ValidationError("--epoch and --new-cluster are mutually exclusive.")
    }
    guard !plain || !secure && ca == nil else {
      throw ValidationError("--plain cannot be combined with --secure or --ca.")
    }
    guard restoreId == nil || node != nil else {
      throw ValidationError("--restore-id needs --node.")
    }
    guard vip == nil || node == nil else {
      throw ValidationError("--vip is for a cluster on one machine, without --node.")
    }
    guard vip.map({ $0 == "none" || Endpoint($0) != nil }) ?? true else {
      throw ValidationError("--vip must be host:port, or none.")
    }
  }

  func run() async throws {
    let source = try SnapshotSource(file, monitor: TerminalProgressMonitor())
    let list = try MemberList(members)
    let id = try RestoreID.validOrNew(restoreId.map { String($0.prefix(RestoreID.length)) })
    let plan = try RestorePlan(
      source.descriptor, list.endpoints, id, as: newCluster ? .new : .later(epoch: epoch))
    var restorer = try SnapshotRestorer(source, plan, id)
    let besideOriginal = try await isOriginalClusterRunning(source.descriptor)
    restorer.isCopy = newCluster || besideOriginal
    let choice: RestoreSecurity.Choice? =
      try ca.map { .ca(try .load(from: $0)) } ?? (plain ? .plain : secure ? .newCA : nil)
    let security = try RestoreSecurity(
      choice, hasAuthentication: restorer.state.requiresAuthentication, list,
      firstSuffix: restoreId.map {
        String($0.dropFirst(RestoreID.length)).replacing(Self.copySuffix, with: "")
      })
    let fullID = id.text + security.idSuffix + (besideOriginal ? Self.copySuffix : "")
    let tls = CertificateDirectory(in: node == nil ? "\(data)/n\(list.members[0].id)" : data)
    var lines: [String] = []
    if let node = node?.number {
      try restorer.make(data, node: node, of: list, security)
      lines.append(
        "restored data directory \(data) for node \(node) (cluster \(plan.descriptor.cluster))")
      let others = list.members.map(\.id).filter { $0 != node }
      if restoreId == nil, let other = others.first {
        if security.ca != nil, ca == nil {
          lines.append("CA         save the new CA, and copy the file to the other machines:")
          lines.append("           (umask 077; cat \(tls.path)/authority.* >\(Self.newCAFile))")
        }
        lines.append(
          "next       on the machines of nodes "
            + "\(others.map(String.init).joined(separator: ", ")), run this once each, within a "
            + "day:")
        lines.append("           \(command(for: other, fullID, list, security))")
      }
    } else {
      try restorer.makeAll(in: data, list, virtualAddress: vip.flatMap { Endpoint($0) }, security)
      let nodes = list.members.map { "n\($0.id)" }.joined(separator: ", ")
      lines.append(
        "restored data directories \(nodes) in \(data) (cluster \(plan.descriptor.cluster))")
      lines.append(
        "next       run kvctl cluster up --data \(data), or copy each directory to its machine")
    }
    lines.append(
      security.ca == nil
        ? "TLS        off; kvctl cluster secure enables it once the cluster runs"
        : "TLS        on; clients need https:// and the CA certificate \(tls.caFile)")
    lines.append(
      "revision   new writes continue after revision \(restorer.state.revision.number)")
    if restorer.isCopy { lines.append("addresses  \(CopyMark.notice)") }
    try output.print(lines) {
      $0.member("directory", data)
      $0.member("cluster", "\(plan.descriptor.cluster)")
      $0.member("restore_id", fullID)
      if security.ca != nil { $0.member("ca_file", tls.caFile) }
      $0.member("revision", restorer.state.revision.number)
      $0.member("addresses_disabled", restorer.isCopy)
    }
    if restoreId == nil, let warning = BackedUpState.offSiteWarning(directory: nil, command: nil) {
      Terminal.printError(warning)
    }
  }

  /// Warns if members of the original cluster are still running. This is not an error, because this
  /// command starts no node and replaces no data.
  private func isOriginalClusterRunning(_ snapshot: SnapshotDescriptor) async throws -> Bool {
    // Probe only when restoring the first member, and pass the result on in the restore ID. A later
    // probe could mistake that restored member for a node of the original cluster.
    if let restoreId { return restoreId.hasSuffix(Self.copySuffix) }
    guard !newCluster else { return false }
    return try await MemberLivenessSurvey(probing: snapshot.membership, dialer: Dialer())
      .requireStopped(
        in: { $0.number == snapshot.cluster.number }, advice: nil,
        monitor: TerminalProgressMonitor())
  }

  private static let copySuffix = "-copy"
  private static let newCAFile = "restored-ca.pem"

  private func command(
    for other: UInt64, _ id: String, _ list: MemberList, _ security: RestoreSecurity
  ) -> String {
    let tlsOption = security.ca == nil ? " --plain" : " --ca \(ca ?? Self.newCAFile)"
    let identityOption = newCluster ? " --new-cluster" : epoch.map { " --epoch \($0)" } ?? ""
    return "kvctl snapshot restore \(file) --data DIR --node \(other) --members \(list.text) "
      + "--restore-id \(id)\(identityOption)\(tlsOption)"
  }
}
