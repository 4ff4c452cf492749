import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

// Channels' lifecycle, and requests as changes to the desired state.
extension GuardReconciler {
  func accept(
    _ request: GuardRequest, at endpoint: GuardChannel.Endpoint, into batch: inout RequestBatch
  ) {
    guard let channel = channels[endpoint] else { return open(endpoint, with: request) }
    switch request {
    case .hello, .serve: reject(channel, because: "protocol error: duplicate handshake")
    case .probe: if channel.lease == nil { probeBeforeClaim(channel) }
    case .detect: channel.detection = (Limits.detectionProbes, kernel.now())
    case .checkPath: beginPathCheck(of: channel)
    case .forward(let balancers): forward(balancers, on: channel)
    case .flows(let chunk): receiveFlows(chunk, on: channel)
    case .update(let hello): beginUpdate(to: hello, on: channel)
    case .pin(let wanted): reportPin(of: channel, rejection: pin(channel, as: wanted))
    case .unpin(let term, let until):
      reportPin(of: channel, rejection: unpin(channel, to: term, until: until))
    case .stand(let candidacy): stand(channel, as: candidacy)
    case .withdraw(let term, let until): withdraw(channel, to: term, until: until)
    case .vouch(let holders, let time):
      for (address, node) in holders { channels[address]?.election?.vouch(for: node, at: time) }
    case .claim(let term, let until), .forceClaim(let term, let until):
      let isForced = !channel.isVIP && request == .forceClaim(term, until: until)
      beginClaim(.init(term: term, until: until, isForced: isForced), on: channel)
      // `advance` schedules the channel after it has sent the probe.
      return batch.claimed.append(channel)
    case .renew(let term, let until):
      if extend(channel, in: term, until: until) { batch.renewed.append(channel) }
    case .drain(let term):
      if channel.lease?.term == term { relay.drain(channel.placements) }
      batch.drained.append((channel, term))
    case .resume(let term): if channel.lease?.term == term { relay.resume(channel.addresses) }
    case .release(let term):
      // `released` promises that no traffic passes, so also stop what earlier leases left behind.
      releases.addresses += channel.addresses.filter {
        released.hasFlows($0) || released.isConfigured($0)
      }
      if channel.isPinned {
        // If the cluster has assigned the address elsewhere, this makes its holder announce it.
        _ = probe(channel.placements)
        send(.pinned(nil, rejection: nil), on: channel)
      }
      release(channel, resetting: true)
      send(.released(term), on: channel)
    case .announce(let term):
      if channel.lease?.term == term { announce(channel.placements, of: channel) }
    case .tickle(let flows):
      guard let lease = channel.lease else { return }
      let own = flows.filter { channel.addresses.contains($0.local) }
      lease.tickles += own.prefix(Limits.maxPendingTickles - lease.tickles.count)
    case .releaseNotice(let bytes): channel.releaseNotice = bytes
    case .close: end(channel, notifying: true)
    }
    schedule(channel)
  }

  private func open(_ endpoint: GuardChannel.Endpoint, with request: GuardRequest) {
    // Any other request is a late one, for a channel that has ended.
    guard let hello = request.hello else { return }
    let channel = GuardChannel(hello, isVIP: request == .hello(hello), at: endpoint)
    guard !attachToElection(channel), !attachToPin(channel) else { return }
    if let reason = channels.rejection(of: channel) ?? unknownPin(on: channel) {
      return reject(channel, because: reason)
    }
    if channel.isVIP, let peer = channels.sockets[endpoint.socket] {
      log.writeOnce("serving process \(peer.process) of user \(peer.user)")
    }
    channels.insert(channel)
    observations.request()
  }

  private func forward(_ balancers: [PortForwardingRule], on channel: GuardChannel) {
    for rule in balancers {
      guard let reason = channels.rejection(of: rule, on: channel) else { continue }
      return reject(channel, because: reason)
    }
    let isFirst = channel.forwarding.isEmpty
    channel.forwarding = balancers
    // Disable only the forbidden balancer. Ending the channel would stop the other ports too.
    for (index, rule) in balancers.enumerated() where rule.isDirect && !settings.allowsDirectMode {
      channel.forwarding[index].buckets = []
    }
    updatePinRecord(of: channel)
    if isFirst, channel.lease == nil, channel.isFenced, !rules.isAbsent,
      !released.hasFlows(channel.addresses[0])
    {
      // Once a killed guard's tables are flushed, only these rules identify its conntrack entries.
      deleteStaleFlows(of: channel)
    }
    (channel.health.backends, channel.health.reportedBackends) = ([], [])
    channel.health.traffic = nil
    channel.health.isRepeatDue = true
    queries.invalidate()
    if channel.health.observedAt != nil { queueCheck(of: channel) }
  }

  func reject(_ channel: GuardChannel, because reason: String) {
    send(.unusable(reason), on: channel)
    if channels[channel.endpoint] === channel { end(channel, notifying: false) }
  }

  func close(_ socket: GuardSocketID, because reason: String) {
    forget(socket, notifying: false)
    outbox.closing.append((socket, reason))
  }

  func forget(_ socket: GuardSocketID, notifying: Bool) {
    channels.sockets[socket] = nil
    for channel in channels.all where channel.endpoint.socket == socket {
      end(channel, notifying: notifying)
    }
  }

  /// Gives a channel that has outlived its kvnode the endpoint of a new handshake.
  func attach(_ channel: GuardChannel, to new: GuardChannel) {
    if case let hello = new.hello, hello.cluster.number == channel.hello.cluster.number {
      channel.hello = GuardHello(
        cluster: hello.cluster, node: hello.node, addresses: channel.hello.addresses,
        lifetimeSeconds: hello.lifetimeSeconds, port: hello.port)
    }
    channels.move(channel, to: new.endpoint)
    (channel.health.reportedStatuses, channel.health.reportedBackends) = (nil, [])
    (channel.health.reportedCopyProblem, channel.health.isRepeatDue) = (nil, true)
    observations.request()
  }

  func end(_ channel: GuardChannel, notifying: Bool) {
    guard !channel.isPinned, channel.election == nil else {
      // The next kvnode's checks start afresh.
      channel.fitness = min(channel.fitness, .doubtful)
      if channel.election != nil { elections.deadline = .immediately }
      return channels.move(channel, to: .detached)
    }
    if notifying, channel.lease != nil, let notice = channel.releaseNotice {
      outbox.notices.append(notice)
    }
    release(channel, resetting: true)
    channel.phase = .ended
    channels.remove(channel)
    rules.scheduleUpdate(at: kernel.now() + Limits.cleanupDelay)
  }
}
