import AddressModel
import BinaryCodec
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

/// When the elections of all channels next have work, so that they share frames and transactions.
struct ElectionSchedule {
  var deadline = Instant.distantFuture
  var beatAt = Instant.immediately
  var nodeHeardAt = Instant.immediately
}

// A channel with an election leases its addresses to itself, and outlives kvnode as a pin does.
//
// Invariant: a heartbeat that gives an address up leaves only after its traffic has stopped.
extension GuardReconciler {
  func stand(_ channel: GuardChannel, as candidacy: Candidacy) {
    guard !channel.isVIP, !channel.isPinned else {
      return reject(channel, because: "the VIP and pinned addresses need a quorum")
    }
    if channel.election == nil {
      channel.election = SegmentElection(
        candidacy, of: channel.hello.node, isHolder: channel.lease != nil, at: kernel.now())
      (channel.releaseNotice, channel.detection, channel.reportedView) = (nil, nil, nil)
    }
    channel.election?.candidacy = candidacy
    channel.fitness = candidacy.fitness
    elections.deadline = .immediately
  }

  func withdraw(_ channel: GuardChannel, to term: Term, until: Instant) {
    send(.election(nil, channel.hello), on: channel)
    guard channel.election.take() != nil else { return }
    // An open fence cannot be made to close sooner.
    guard let lease = channel.lease, lease.unconfirmed == nil, lease.until <= until else {
      release(channel, resetting: true)
      return send(.lost(term, .expired), on: channel)
    }
    (lease.term, lease.until) = (term, until)
    channels.record(term, of: channel)
    relay.resume(channel.addresses)
    extendFences(of: [channel])
  }

  /// Connects a handshake to the election for its first address, and returns whether it goes on.
  /// A holder keeps its group, which kvnode then updates.
  func attachToElection(_ new: GuardChannel) -> Bool {
    guard !new.isVIP, let channel = channels[new.addresses[0]], channel.election != nil,
      channel.endpoint == .detached
    else { return false }
    let (old, hello) = (channel.hello, new.hello)
    guard old.cluster.number == hello.cluster.number, old.node == hello.node,
      channel.lease == nil ? old == hello : old.addresses[0] == hello.addresses[0],
      let view = channel.reportedView
    else {
      channel.election = nil
      end(channel, notifying: false)
      return false
    }
    attach(channel, to: new)
    send(.election(view, channel.hello), on: channel)
    elections.deadline = .immediately
    return true
  }

  func receiveHeartbeat(_ payload: [UInt8], on link: Int32) {
    guard let heartbeat = try? SegmentHeartbeat(decoding: payload[...]) else { return }
    let now = kernel.now()
    for entry in heartbeat.statuses {
      guard let channel = channels[entry.address], channel.addresses[0] == entry.address,
        channel.hello.cluster.number == heartbeat.cluster,
        channel.placements.first?.link.index == link,
        channel.election?.receive(entry.status, from: heartbeat.node, at: now) == true
      else { continue }
      elections.deadline = .immediately
    }
  }

  func advanceElections() throws(AddressReleaseError) {
    let candidates = channels.all.filter { $0.election != nil }
    let (now, wallClock) = (kernel.now(), kernel.wallClock())
    let isBeat = now >= elections.beatAt
    var renewed: [GuardChannel] = []
    for channel in candidates {
      decide(channel, at: now, wallClock: wallClock)
      guard isBeat, let term = channel.lease?.term ?? channel.claim?.term,
        let lease = channel.election?.candidacy.lease, extend(channel, in: term, until: now + lease)
      else { continue }
      renewed.append(channel)
    }
    confirmRenewals(of: renewed)
    if candidates.contains(where: { $0.election?.isDraining == true }) { relay.updateKernel() }
    try commit()
    if isBeat {
      let interval = candidates.compactMap { $0.election?.candidacy.interval }.min()
      elections.beatAt = interval.map { now + $0 } ?? .immediately
    }
    elections.deadline = candidates.isEmpty ? .distantFuture : elections.beatAt
    sendHeartbeats(of: candidates, isBeat: isBeat, at: now)
    for channel in candidates { conclude(channel, at: now) }
    try commit()
  }

  /// Lets a standby take over at once, because this process is about to exit.
  func abandonElections() throws(AddressReleaseError) {
    for channel in channels.all {
      channel.fitness = .unable
      channel.election?.candidacy.isLeaving = true
    }
    try advanceElections()
  }

  private func decide(_ channel: GuardChannel, at now: Instant, wallClock: UInt64) {
    guard var election = channel.election else { return }
    defer {
      channel.election = election
      schedule(channel)
    }
    if let lease = channel.lease, now >= lease.until { lose(channel, .expired) }
    if election.isHolder, channel.lease == nil, channel.claim == nil { election.resign(at: now) }
    election.candidacy.fitness = fitness(of: channel, at: now)
    let before = election
    election.step(hasAddress: channel.lease != nil, at: now, wallClock: wallClock)
    guard election.isHolder else {
      if channel.lease != nil { log.write("\(channel.logPrefix)yields the address") }
      return release(channel, resetting: true)
    }
    guard before.isHolder else {
      let until = now + election.candidacy.lease
      return beginClaim(
        .init(term: Term(election.token), until: until, isForced: true), on: channel)
    }
    if election.announcement != before.announcement {
      channel.lease?.announcements = .init(from: now)
    }
    if election.isDraining, !before.isDraining { relay.drain(channel.placements) }
    if before.isDraining, !election.isDraining { relay.resume(channel.addresses) }
  }

  private func fitness(of channel: GuardChannel, at now: Instant) -> Candidacy.Fitness {
    guard channel.lease != nil || usability(of: channel).status == .isTrue else { return .unable }
    let isChecked =
      channel.endpoint != .detached && now < elections.nodeHeardAt + HostCondition.validity
    return isChecked ? channel.fitness : min(channel.fitness, .doubtful)
  }

  private func sendHeartbeats(of candidates: [GuardChannel], isBeat: Bool, at now: Instant) {
    var frames: [(link: HostObservation.Link, heartbeat: SegmentHeartbeat)] = []
    for channel in candidates {
      guard let status = channel.election?.takeDueStatus(isBeat: isBeat, at: now),
        let link = channel.placements.first?.link, link.hasCarrier
      else { continue }
      let (hello, entry) = (channel.hello, SegmentHeartbeat.Entry(channel.addresses[0], status))
      if let index = frames.firstIndex(where: {
        $0.link.index == link.index && $0.heartbeat.cluster == hello.cluster.number
      }) {
        frames[index].heartbeat.statuses.append(entry)
      } else {
        let first = SegmentHeartbeat(
          cluster: hello.cluster.number, node: hello.node, statuses: [entry])
        frames.append((link, first))
      }
    }
    for (link, heartbeat) in frames {
      log.attempt { () throws(HostNetworkError) in
        for payload in heartbeat.payloads { try kernel.broadcast(heartbeat: payload, on: link) }
      }
    }
  }

  /// Reports the outcome of a step, and ends the channel if nothing is left to do for it.
  private func conclude(_ channel: GuardChannel, at now: Instant) {
    guard let election = channel.election else { return }
    elections.deadline = min(elections.deadline, election.nextDeadline(after: now))
    let hasAddress = channel.lease.map { $0.unconfirmed == nil } ?? false
    if case let view = election.view(hasAddress: hasAddress, at: now), view != channel.reportedView
    {
      if let overlap = view.overlap, overlap != channel.reportedView?.overlap {
        let milliseconds = (overlap.upperBound - overlap.lowerBound) / 1000
        log.write("\(channel.logPrefix)was a second holder for about \(milliseconds) ms")
      }
      channel.reportedView = view
      send(.election(view, channel.hello), on: channel)
    }
    guard channel.endpoint == .detached, election.candidacy.isLeaving, !election.isHolder else {
      return
    }
    channel.election = nil
    end(channel, notifying: false)
  }
}
