import ClientProtocol
internal import ClientServices
import Determinism
import EtcdAPI
import Glibc
import HTTPAPI
import KeyValueStore
import Logging
internal import LoopEnvironment
import NIOCore
import NodeRuntime
import PeerProtocol
import PeerSockets
import PosixStorage
import RaftCore
import RaftTypes
import Replica
import WriteAheadLog

/// A working node: the replica loop with everything it is wired to. On its event loop.
final class Node: RunningNode {
  private let configuration: NodeConfiguration
  private let loop: any EventLoop
  private let log: Logger
  private let replica: ReplicaLoop<PosixFileSystem, PeerHub>
  private let hub: PeerHub
  private let server: HTTPServer
  private let etcd: EtcdServer
  private let gateway: ClientGateway
  private let address: any NodeAddress
  private let services: ServiceHost?
  private let storage: StorageWorker<PosixFileSystem>
  private let snapshots: SnapshotWorkers<PosixFileSystem>
  private let scans: ScanWorker
  private let files: PosixFileSystem
  private let ended: EventLoopPromise<NodeEnding>
  private let damaged: [LogPosition]
  private var memory: MemoryWatch
  private var nextLook: Scheduled<Void>?
  private let relocation: Relocation?
  private let security: NodeSecurity
  private let authentication: AuthenticationState
  private let audit: AuditLog?

  init(
    _ configuration: NodeConfiguration, _ disk: RecoveredDisk, on loop: any EventLoop,
    ended: EventLoopPromise<NodeEnding>, security: NodeSecurity, log: Logger
  ) throws {
    self.configuration = configuration
    (self.loop, self.log) = (loop, log)
    self.ended = ended
    self.security = security
    files = disk.files
    damaged = disk.recovery.damaged
    memory = MemoryWatch(configuration.memory, all: Memory.all)
    let identity = disk.recovery.identity
    let target = NIOLoopBoundBox<ReplicaLoop<PosixFileSystem, PeerHub>?>(nil, eventLoop: loop)
    let mailbox = Mailbox(
      deliver: { inputs in
        loop.execute { for input in inputs { target.value?.offer(input) } }
      }, failed: { reason in loop.execute { ended.fail(StartFault.failed(reason)) } })
    storage = StorageWorker(disk.log, on: disk.files, mailbox: mailbox)
    let settings = ReplicaSettings(configuration, disk)
    snapshots = SnapshotWorkers(
      on: disk.files, storage: storage, mailbox: mailbox,
      chunkBytes: settings.limits.chunkBytes, log: log)
    scans = ScanWorker(mailbox)
    var random = SystemRandomNumberGenerator()
    hub = PeerHub(
      on: loop,
      as: Handshake.Identity(
        cluster: identity.cluster, node: identity.node, incarnation: identity.incarnation,
        process: random.next()),
      seed: random.next(), logger: log)
    for place in disk.moved?.places ?? [] { hub.moved[place.id] = place.peerAddress }
    let port = ReplicaPort(node: identity.node)
    gateway = ClientGateway(port)
    let requests = Services(port: port, environment: EventLoopEnvironment(loop))
    audit = configuration.auditFile.map { AuditLog($0, log: log) }
    authentication = AuthenticationState(
      disk.store.rights, for: requests, directory: disk.files.root, on: loop, log: log)
    server = HTTPServer(
      on: loop, port: gateway, services: requests, limits: .ofThisProcess,
      names: configuration.names)
    etcd = EtcdServer(on: loop, port: gateway, services: requests, settings: configuration.etcd)
    server.serveHTTP2 = etcd.serve
    security.secure(hub, server)
    server.documents = etcd
    address = try configuration.virtualAddress.table(
      for: identity, times: settings.consensus, server: server, on: loop, log: log)
    gateway.address = address
    replica = ReplicaLoop(
      eventLoop: loop,
      replica: Replica(
        settings: settings, recovered: Recovered(disk.recovery, after: disk.shutdown),
        store: disk.store,
        seed: random.next(), at: BootClock.now(),
        since: disk.began),
      port: port, links: hub, storage: storage, snapshots: snapshots, scans: scans,
      address: address, log: log)
    let turns = replica
    services = configuration.serviceSetting(identity, on: loop, log: log).map { setting in
      var setting = setting
      setting.values = { [weak turns] in turns?.replica.state.store.registrations(under: $0) ?? [] }
      return ServiceHost(setting) { [weak turns] in turns?.offer($0) }
    }
    replica.services = services
    target.value = replica
    gateway.replica = replica
    relocation = disk.moved.map { [gateway] in
      Relocation($0, disk.files, gateway, on: loop, log: log)
    }
    wire(disk)
  }

  /// Lets the parts know each other.
  private func wire(_ disk: RecoveredDisk) {
    gateway.snapshots = snapshots
    gateway.security = security
    gateway.version = configuration.version
    gateway.reporter = StatusReporter(gateway, configuration.leadership, on: loop)
    gateway.epochs = EpochService(disk, on: loop, log: log)
    gateway.epochs?.didChange = { [weak gateway] in
      gateway?.replica?.offer(.superseded($0))
      gateway?.reporter?.publishRemarks()
    }
    security.memberHosts = { [weak replica, id = configuration.id] in
      let own = replica?.replica.state.core.membership?.members[id]
      return own.flatMap { Endpoint($0.clientAddress) }.map { [$0.host] } ?? []
    }
    server.sharedSettings = configuration.sharedSettings
    (gateway.etcd, gateway.scans, gateway.memoryLimit) = (etcd, scans, memory.limitInForce)
    if let settings = configuration.backups {
      let backups = NodeBackups(
        settings, disk.recovery.identity, memoryLimit: memory.limitInForce, on: loop, log: log)
      backups.gateway = gateway
      backups.state = { [weak replica] in replica?.replica.backup }
      backups.failureChanged = { [weak replica] in replica?.offer(.backupFault($0)) }
      replica.followEntries = backups.take
      replica.didQuarantine = backups.distrust
      gateway.backups = backups
    }
    server.services.audit = audit
    gateway.services = server.services
    gateway.processMetrics = configuration.processMetrics
    replica.followRights = authentication.update
    gateway.directory = disk.files.root
    address.offer = { [weak replica] in replica?.offer($0) }
    replica.delegate = self
    hub.delegate = self
  }

  func listen() -> EventLoopFuture<Void> {
    Listening.start(hub, server, configuration, on: loop, log: log).assumeIsolated().flatMap {
      self.address.start()
    }.map {
      for position in self.damaged.prefix(1) { self.replica.offer(.snapshotDamaged(position)) }
      self.services?.releaseLeftovers()
      self.replica.start()
      self.authentication.start()
      self.watchMemory()
      self.gateway.backups?.tick()
      self.snapshots.startScrubbing()
      self.relocation?.start()
      self.gateway.reporter?.start()
      self.log.notice(
        """
        serves clients at \(self.configuration.client) and peers at \
        \(self.configuration.peer)
        """)
    }.nonisolated()
  }

  func stop() {
    log.notice("shutting down after handing over leadership and addresses")
    replica.offer(.stop)
  }

  private func watchMemory() {
    lookAtMemory()
    nextLook = loop.assumeIsolated().scheduleTask(in: .milliseconds(250)) { [weak self] in
      self?.watchMemory()
    }
  }

  private func lookAtMemory() {
    guard let used = Memory.used, memory.look(used: used, available: Memory.available) else {
      return
    }
    replica.offer(.memoryShort(memory.isShort))
    if memory.isShort {
      log.error(
        """
        memory use is \(used >> 20) MiB, and memory.limit is \(memory.limitInForce >> 20) MiB: \
        while it is leader, this node accepts only deletions and compactions
        """
      )
    } else {
      log.notice("memory use is below memory.limit again: accepting all writes")
    }
  }

  func close() -> EventLoopFuture<Void> {
    nextLook?.cancel()
    relocation?.stop()
    gateway.reporter?.stop()
    let released = address.stop()
    etcd.drain()
    authentication.stop()
    let idle = services?.stop() ?? loop.makeSucceededVoidFuture()
    return server.drain(within: .seconds(1)).and(released).and(idle).assumeIsolated().flatMap { _ in
      self.hub.close()
    }.flatMap {
      self.gateway.epochs?.stop() ?? self.loop.makeSucceededVoidFuture()
    }.flatMap {
      let backedUp = self.gateway.backups?.stop() ?? self.loop.makeSucceededVoidFuture()
      // The others know that this node is gone, so what follows delays nobody. The log comes first,
      // because a snapshot must not be ahead of it.
      let written = self.loop.makePromise(of: Void.self)
      let last = self.replica.replica.lastSnapshot
      let shutdown = self.replica.replica.cleanShutdown
      let (snapshots, files, log) = (self.snapshots, self.files, self.log)
      self.gateway.port.abandonAll()
      self.scans.stop()
      self.audit?.stop()
      self.storage.stop {
        do { try shutdown?.write(to: files) } catch {
          log.warning("could not record the clean stop, so the next start needs a leader: \(error)")
        }
        snapshots.stop(writing: last) { written.succeed() }
      }
      return written.futureResult.flatMap { backedUp }
    }.nonisolated()
  }
}

extension Node: ReplicaLoopDelegate {
  func stopped() { ended.succeed(.stopped) }
  func failed(_ fault: ReplicaFault) {
    switch fault {
    case .diverged, .unknownLevel: ended.fail(StartFault.failed(fault.sentence))
    case .oldCopy:
      log.error("\(fault.sentence)")
      ended.succeed(.oldCopy)
    }
  }
}

extension Node: PeerHubDelegate {
  func peerHub(_ hub: PeerHub, received frame: PeerFrame, from peer: NodeID) {
    replica.offer(.frame(frame, from: peer))
  }
  func peerHubFinishedReading(_ hub: PeerHub) {}
  func peerHubChangedGuardedSockets(_ hub: PeerHub) {
    let heirs = Heirs(
      sockets: { [weak hub] in hub?.guardedSockets ?? [] },
      word: { [weak hub] in hub?.lastWord($0) ?? [] })
    address.heirsChanged(heirs)
    services?.heirsChanged(heirs)
  }
  func peerHub(_ hub: PeerHub, connectedTo peer: NodeID) {
    gateway.reporter?.rejections[peer] = nil
    gateway.epochs?.forget(peer)
    log.info("connected to node \(peer.number)")
  }
  func peerHub(
    _ hub: PeerHub, met peer: NodeID, on disk: DiskIncarnation, understanding level: Level
  ) {
    replica.offer(.peerLevel(peer, level))
    replica.offer(.peerDisk(peer, disk))
  }
  func peerHub(_ hub: PeerHub, metCopyOf node: NodeID, at address: String) {
    replica.offer(.copyMet(node, at: address))
  }
  func peerHub(_ hub: PeerHub, metOtherEpoch sighting: EpochSighting) {
    gateway.epochs?.observe(sighting, in: replica.replica.state.core.membership)
  }
  func peerHub(_ hub: PeerHub, takenInBy cluster: ClusterID) {
    preconditionFailure("Node: taken in by \(cluster), though it belongs to a cluster")
  }
  func peerHub(_ hub: PeerHub, disconnectedFrom peer: NodeID, _ loss: LinkLoss) {
    replica.offer(.linkLost(peer, loss))
  }
  func peerHub(_ hub: PeerHub, cannotReach peer: NodeID, _ failure: LinkFailure) {
    gateway.reporter?.note(failure, of: peer)
    if case .unreachable = failure { gateway.epochs?.forget(peer) }
    switch failure {
    case .refused(.unknownMember(configuration.id)):
      replica.offer(.rejected(by: peer))
      log.error(
        """
        node \(peer.number) reports that this node was removed from the cluster; stop it, or \
        add it again: kvctl member add \(configuration.id.number)
        """)
    case .refused(.duplicateNode):
      log.error("node \(peer.number) reports a duplicate node ID: \(failure)")
    case .refused, .unsuitable, .unreachable:
      log.warning("no connection to node \(peer.number): \(failure)")
    }
  }
}

extension ReplicaFault {
  /// What happened and what to do.
  var sentence: String {
    switch self {
    case .diverged(let index):
      "the nodes' key-value states differ at log index \(index.number), and no quorum agrees "
        + "on one; stop the nodes and compare their data directories with `kvctl recover plan`"
    case .unknownLevel(let level, let index):
      "the cluster has been at feature level \(level) since index \(index.number), which "
        + "this binary does not support: upgrade kvnode; the data is untouched"
    case .oldCopy(let copy):
      """
      this data directory has lost acknowledged entries: its log ends at index \
      \(copy.end.number), but it acknowledged index \(copy.acknowledged.number). Either an old \
      copy was restored or the disk ignores fsync. The node does not vote until it has caught up
      """
    }
  }
}

extension ReplicaSettings {
  init(_ configuration: NodeConfiguration, _ disk: RecoveredDisk) {
    let identity = disk.recovery.identity
    self.init(
      id: identity.node, incarnation: identity.incarnation, cluster: identity.cluster,
      consensus: configuration.consensus, pid: UInt32(getpid()),
      clientAddress: configuration.advertised.clientAddress,
      peerAddress: configuration.advertised.peerAddress,
      virtualAddress: configuration.virtualAddress.text)
    history = configuration.history
    addressTerms = configuration.virtualAddress.terms(configuration.consensus)
    isWitness = configuration.leadership == .witness
    makesBackups = configuration.backups != nil
    supersession = disk.epochs.supersessions.first
    servesAddresses = !configuration.services.networks.isEmpty
  }
}

extension HTTPAPI.Limits {
  /// As many connections as there may be open files.
  fileprivate static var ofThisProcess: Self {
    var limits = Self()
    limits.connections = min(limits.connections, OpenFiles.forClients)
    return limits
  }
}
