package import Determinism
package import GuardProtocol
import NetworkTypes
import RaftTypes

/// All of vipguard's decisions: it compares the host with what kvnode has requested, repairs the
/// difference, and reports what it cannot repair.
///
/// kvnode decides which node holds an address, but the guard enforces for how long. Each address
/// has a fence: nftables rules that let its traffic pass only while the fence is open.
///
/// Invariants:
/// - A fence is open only under a lease, and never past its deadline.
/// - An address is added, announced or forwarded only under a lease, behind the full fence.
/// - The full fence stays while the host may have the address, its rules or its tracked flows.
/// - A host that has not recently held an address has no fence for it.
/// - No reply or release notice leaves before the kernel has stopped the traffic of ended leases.
/// - A closed fence opens only after all load balancers and copied flows are in the kernel.
/// - A claim with a lower term than an earlier claim is rejected.
/// - A channel holds all of its addresses or none.
/// - A pin is the exception to deadlines and fences: see GuardReconciler+Pins.swift.
/// - An election replaces kvnode's claims and renewals: see GuardReconciler+Elections.swift.
package final class GuardReconciler<Kernel: HostNetwork> {
  let kernel: Kernel
  let settings: GuardSettings
  let log: GuardLogger
  private let output: (GuardOutput) -> Void

  var channels: ChannelTable
  var outbox = GuardOutbox()
  /// Leases that have ended, but not yet in the kernel. Empty between calls.
  var releases = ReleaseBatch()
  /// The channels whose conditions are to be checked and reported.
  var checkQueue: ArraySlice<GuardChannel> = []
  /// No channel has work before this time. Caching it keeps a renewal's cost constant.
  var channelDeadline = Instant.distantFuture
  /// Set until the fences have their deadlines by the new wall clock.
  private var hasClockStepped = false
  var periodicAnnouncementAllowedAt = Instant.immediately

  var host = HostSnapshot()
  var observations = ObservationSchedule()
  let queries: HostQueries
  let rules: InstalledRules
  var released: ReleasedAddresses
  var formerHolds = FormerHolds()
  var paths: PathProber
  var sysctls: ForwardingSysctls
  var flowCopies = FlowCopies()
  var scans = ScanSchedule()
  /// The results of the current connection scan that have not been sent to kvnode yet.
  var pendingScans: ArraySlice<PendingScan> = []
  var listener = SegmentListener()
  var relay: SYNRelay
  var elections = ElectionSchedule()
  /// While set, a killed guard's rules may still block or forward any address.
  var leftoverFailure: String?
  /// Why the pin records cannot be listed. While set, any service address may be pinned.
  var pinListingFailure: String?
  var unreadablePins = SortedMap<IPAddress, String>()

  /// - Parameter output: performs an action at once. It must not call the reconciler.
  package init(kernel: Kernel, settings: GuardSettings, output: @escaping (GuardOutput) -> Void) {
    (self.kernel, self.settings, self.output) = (kernel, settings, output)
    log = GuardLogger(kernel)
    channels = ChannelTable(settings)
    queries = HostQueries(kernel)
    rules = InstalledRules(kernel, isEnabled: settings.enforcesLeases)
    released = ReleasedAddresses(kernel)
    relay = SYNRelay(kernel, log: log)
    paths = PathProber(kernel, log: log)
    sysctls = ForwardingSysctls(kernel, families: settings.forwarding, log: log)
    adoptPins()
  }

  /// When `tick` must be called next. Any call may change it.
  package var nextDeadline: Instant {
    guard checkQueue.isEmpty, !hasClockStepped else { return .immediately }
    return min(
      channelDeadline, observations.deadline, released.deadline, rules.updateAt, scans.deadline,
      relay.deadline, paths.deadline, elections.deadline)
  }

  /// The socket to read first, because the VIP has the shortest lease.
  package var vipSocket: GuardSocketID? { channels.vip?.endpoint.socket }

  /// Accepts or closes a new socket.
  package func connect(_ socket: GuardSocketID, process: Int32, user: UInt32) {
    guard let reason = channels.rejection(ofProcess: process, user: user) else {
      channels.sockets[socket] = (process, user)
      return
    }
    log.writeOnce("rejected a connection from process \(process) of user \(user): \(reason)")
    close(socket, because: reason)
    flush()
  }

  package func receive(_ packet: GuardPacket<GuardRequest>, from socket: GuardSocketID)
    throws(AddressReleaseError)
  {
    guard channels.sockets[socket] != nil else { return }
    elections.nodeHeardAt = kernel.now()
    var batch = RequestBatch()
    for envelope in packet.envelopes {
      accept(envelope.message, at: .init(socket: socket, number: envelope.channel), into: &batch)
    }
    try commit()
    confirmRenewals(of: batch.renewed)
    try commit()
    if !batch.drained.isEmpty { relay.updateKernel() }
    for (channel, term) in batch.drained where !channel.hasEnded {
      send(.draining(term), on: channel)
    }
    try commit()
    try advance(batch.claimed)
  }

  /// Closes a socket whose packet could not be decoded.
  package func reject(_ socket: GuardSocketID, because reason: String) throws(AddressReleaseError) {
    log.writeOnce(reason)
    close(socket, because: reason)
    try commit()
  }

  /// Ends the socket's channels.
  /// - Parameter isDead: whether kvnode closed it. Otherwise kvnode notifies its peers itself.
  package func disconnect(_ socket: GuardSocketID, isDead: Bool) throws(AddressReleaseError) {
    if isDead, channels.all.contains(where: { $0.endpoint.socket == socket }) {
      log.write("kvnode has disconnected")
    }
    forget(socket, notifying: isDead)
    try commit()
  }

  package func handle(_ event: HostNetworkEvent) {
    switch event {
    case .changed: observations.request()
    case .clockStepped: hasClockStepped = true
    case .claimed(let address, let other), .answered(let address, let other):
      relay.recordAnnouncement(of: address, by: other)
      paths.record(address, at: other, isAnswer: event == .answered(address, by: other))
      if formerHolds.recordClaim(of: address, at: kernel.now()) { rules.scheduleUpdate() }
      handleConflict(on: address, with: other)
    case .probed(let address): handleProbe(for: address)
    case .heartbeat(let payload, let link): receiveHeartbeat(payload, on: link)
    }
    flush()
  }

  /// Does a bounded part of the work that is due. Deliver waiting events and requests first: they
  /// may answer a probe or extend a lease.
  package func tick() throws(AddressReleaseError) {
    let sliceEnd = kernel.now() + Limits.timeSlice
    if exchange(&hasClockStepped, with: false) {
      extendFences(of: channels.all)
      try commit()
    }
    if kernel.now() >= elections.deadline { try advanceElections() }
    if kernel.now() >= channelDeadline {
      channelDeadline = .distantFuture
      try advance(channels.all)
      announcePeriodically()
    }
    if kernel.now() >= relay.deadline { relay.step() }
    if kernel.now() >= paths.deadline { advancePathChecks() }
    if kernel.now() >= observations.deadline {
      try observe()
    } else if kernel.now() >= released.deadline {
      cleanUp(at: kernel.now())
    } else if kernel.now() >= rules.updateAt {
      reconcileRules()
    }
    try commit()
    checkQueuedChannels()
    try commit()
    guard kernel.now() >= scans.deadline, kernel.now() < sliceEnd else { return }
    advanceScan()
    flush()
  }

  /// Releases everything but pins before the process exits. A fence stays if its address or its
  /// flows cannot be removed; the next guard or `vipguard --clean` finishes the job.
  package func shutDown() throws(AddressReleaseError) {
    for socket in channels.sockets.keys {
      forget(socket, notifying: false)
      outbox.closing.append((socket, nil))
    }
    try abandonElections()
    try commit()
    for _ in 0..<Limits.cleanupStepsAtExit where channels.all.contains(where: \.needsRepair) {
      try advance(channels.all)
    }
    for _ in 0..<Limits.cleanupStepsAtExit where !released.addresses.isEmpty {
      cleanUp(at: .distantFuture)
    }
    reconcileRules()
    relay.prepareForExit()
    flush()
  }

  /// Continues a recent handover after `shutDown`. Deliver waiting events first.
  /// - Returns: when to call this again, or nil if the process may exit.
  package func finishRelay() -> Instant? {
    if kernel.now() >= relay.deadline { relay.step() }
    flush()
    return relay.isActive ? relay.deadline : nil
  }

  func send(_ reply: GuardReply, on channel: GuardChannel) {
    log.record(reply, on: channel)
    outbox.append(reply, to: channel.endpoint)
  }

  func schedule(_ channel: GuardChannel) {
    channelDeadline = min(channelDeadline, channel.deadline)
  }

  /// Applies pending releases to the kernel, and only then lets the replies out.
  func commit() throws(AddressReleaseError) {
    do throws(HostNetworkError) {
      while !releases.addresses.isEmpty { try applyReleases() }
    } catch {
      outbox = GuardOutbox()
      throw AddressReleaseError(reason: error)
    }
    flush()
  }

  private func flush() {
    outbox.flush(to: output)
    log.flush(to: output)
  }
}

/// The kernel did not confirm that an address was released. The process must exit without telling
/// kvnode, and rely on the kernel to expire the address and close its fence.
package struct AddressReleaseError: Error, CustomStringConvertible {
  let reason: HostNetworkError

  package var description: String { "cannot release an address: \(reason)" }
}

/// The addresses of ended leases, whose fences are closed in one transaction.
struct ReleaseBatch {
  var addresses: [IPAddress] = []
  /// The addresses whose TCP connections are reset before their fences close and block the resets.
  var resetting: [IPAddress] = []
  /// The groups that were pinned, and so have no fence to close.
  var pinned: [[IPAddress]] = []
}

/// The channels for which one packet requests kernel work, so that they can share transactions.
struct RequestBatch {
  var renewed: [GuardChannel] = []
  var claimed: [GuardChannel] = []
  var drained: [(channel: GuardChannel, term: Term)] = []
}

/// A holder's scan result, which is sent one chunk at a time.
struct PendingScan {
  let channel: GuardChannel
  let result: FlowScan
  var nextChunk = 0
}
