import Backups
import ClientProtocol
import ClusterBootstrap
internal import ClusterHealth
import Determinism
import KeyValueStore
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import PosixStorage
import ProcessSupport
import RaftTypes
import Replica
import WriteAheadLog

/// Maintains the `CopyMark`, the file that marks this node's cluster as a restored copy whose
/// original may still run. Restarts the node when the mark changes. Confined to its event loop.
final class RestoredCopyMonitor {
  enum Role: Equatable, Sendable {
    case original
    /// The node has just been admitted, and has yet to learn whether its cluster is a copy.
    case admitted
    /// `withheld` names the configured settings that the node does not act on.
    case copy(withheld: [String])
  }

  private var role: Role
  private var isRestarting = false
  private let data: String
  private let cluster: ClusterID
  private weak var gateway: ClientAPIBackend?
  private let services: LocalServiceAddressManager?
  private let ended: EventLoopPromise<NodeExitReason>
  private let log: Logger

  init(
    _ role: Role, _ disk: RecoveredNodeStorage, _ gateway: ClientAPIBackend,
    _ services: LocalServiceAddressManager?, ended: EventLoopPromise<NodeExitReason>, log: Logger
  ) {
    (self.role, data, cluster) = (role, disk.files.root, disk.recovery.identity.cluster)
    (self.gateway, self.services, self.ended, self.log) = (gateway, services, ended, log)
    if role == .admitted { services?.isPaused = true }
  }

  private var store: Store? { gateway?.replica?.replica.state.store }

  private var isEnabled: Bool {
    let query = RangeQuery(range: .key(Array(CopyMark.enablingKey.utf8)[...]))
    return (try? store?.read(query))?.items.first?.value.elementsEqual("\(cluster)".utf8) == true
  }

  /// Reports that the cluster is a restored copy, even if no setting is withheld, because joining
  /// nodes learn that from this condition.
  var condition: NodeCondition? {
    guard case .copy(var withheld) = role else { return nil }
    if store?.services.entries.isEmpty == false { withheld.insert("service addresses", at: 0) }
    guard !withheld.isEmpty else {
      return NodeCondition(.addressesDisabled, StatusPhrase.copyWithNothingDisabled)
    }
    let list = withheld.joined(separator: ", ")
    return NodeCondition(.addressesDisabled, "\(StatusPhrase.copy) \(list)")
  }

  /// Called once a second.
  func update() {
    if case .copy = role, isEnabled { return restart(asCopy: false) }
    guard role == .admitted else { return }
    gateway?.fetchClusterStatus { [weak self] status in
      guard let self, role == .admitted, let status,
        status.nodes.contains(where: { $0.id == status.leader && $0.reachable })
      else { return }
      if status.isCopy, !isEnabled { return restart(asCopy: true) }
      role = .original
      services?.isPaused = false
      gateway?.backups?.isCommandPaused = false
      // If this fails, the next start only asks the leader again.
      _ = NIOThreadPool.singleton.runIfActive(eventLoop: ended.futureResult.eventLoop) { [data] in
        try CopyMark.set(false, CopyMark.undecided, in: data)
      }
    }
  }

  private func restart(asCopy isCopy: Bool) {
    guard !isRestarting else { return }
    isRestarting = true
    log.notice("\(isCopy ? CopyMark.notice : "restarting to enable service addresses")")
    let loop = ended.futureResult.eventLoop
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [data] in
      try CopyMark.set(isCopy, in: data)
    }.assumeIsolated().whenComplete { [weak self] result in
      guard let self else { return }
      guard case .failure(let error) = result else { return ended.succeed(.reload) }
      log.error("\(error); trying again")
      isRestarting = false
    }
  }
}

extension NodeConfiguration {
  /// The settings with which a marked node of `cluster` runs. Reads the backup directory.
  func restricted(toCopy cluster: ClusterID) -> NodeConfiguration {
    var (copy, withheld) = (self, [String]())
    copy.services.networks = []
    if !virtualAddress.networkEndpoints.isEmpty {
      copy.virtualAddress = .none
      withheld.append("VIP")
    }
    if let backups, !Self.hasOnlyBackups(of: cluster, in: backups.directory) {
      copy.backups = nil
      withheld.append("backups (backup.to may be the original's)")
    } else if backups?.command != nil {
      copy.backups?.command = nil
      withheld.append("backup.command")
    }
    copy.role = .copy(withheld: withheld)
    return copy
  }

  private static func hasOnlyBackups(of cluster: ClusterID, in directory: String) -> Bool {
    let result = try? ExternalPath(directory).wait { () -> Bool in
      (try? BackupFile.all(in: directory))?.allSatisfy { $0.cluster == cluster } == true
    }
    return result == true
  }
}
