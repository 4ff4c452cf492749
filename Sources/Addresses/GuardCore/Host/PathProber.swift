import Determinism
import GuardProtocol
import NetworkTypes

/// Resolves other hosts' addresses and this host's gateway, to learn whether frames pass. Requests
/// are unicast while the MAC address is known, so that they cost other hosts nothing.
struct PathProber {
  typealias Neighbor = (address: IPAddress, link: HostObservation.Link)

  private struct Check {
    let channel: GuardChannel
    let began: Instant
    /// The addresses in one of this host's subnets. Others may be routed to another segment.
    var targets: [Neighbor] = []
    var hasRoute = false
    var gateway: Neighbor?
    /// Other hosts on the link. If they do not answer either, this host is the one that is cut off.
    var witnesses: [Neighbor] = []
    var solicited: [IPAddress] = []
    var attempts = 0
    var nextAttempt = Instant.immediately
  }

  private let kernel: any HostNetwork
  private let log: GuardLogger
  private var checks: [Check] = []
  private var hardware = SortedMap<IPAddress, HardwareAddress>()
  private var answeredAt = SortedMap<IPAddress, Instant>()
  private var broadcasts = Limits.pathBroadcasts
  /// The recent gateways and witnesses, whose replies the kernel must report too.
  private(set) var watched: [Neighbor] = []
  private(set) var deadline = Instant.distantFuture

  init(_ kernel: any HostNetwork, log: GuardLogger) { (self.kernel, self.log) = (kernel, log) }

  mutating func begin(_ channel: GuardChannel, in host: HostSnapshot) throws(HostNetworkError) {
    checks.removeAll { $0.channel === channel }
    var check = Check(channel: channel, began: kernel.now())
    if channel.lease == nil {
      check.targets = channel.placements.filter { $0.subnet != nil }.map { ($0.address, $0.link) }
    }
    let first = channel.placements[0]
    if let source = host.source(for: first.address, on: first.link.index),
      let route = try kernel.defaultRoute(from: source)
    {
      check.hasRoute = true
      if let gateway = route.gateway, let link = host.links[route.link], link.hardware != nil,
        host.interfaceAddresses(matching: gateway).isEmpty
      {
        check.gateway = (gateway, link)
        watch((gateway, link))
      }
    }
    checks.append(check)
    deadline = .immediately
  }

  mutating func record(_ address: IPAddress, at sender: HardwareAddress, isAnswer: Bool) {
    hardware[address] = sender
    guard isAnswer else { return }
    answeredAt[address] = kernel.now()
    if !checks.isEmpty { deadline = .immediately }
  }

  mutating func retain(where hasChannel: (IPAddress) -> Bool) {
    let gone = hardware.keys.filter { old in
      !hasChannel(old) && !watched.contains { $0.address == old }
    }
    for address in gone { (hardware[address], answeredAt[address]) = (nil, nil) }
  }

  /// Sends the requests that are due, and returns the checks that have a result.
  /// - Parameter canReceive: whether replies from `watched` would be reported. If not, silence
  ///   proves nothing, and the checks end without a result.
  mutating func step(in host: HostSnapshot, canReceive: Bool) -> [(GuardChannel, PathObservation)] {
    var results: [(GuardChannel, PathObservation)] = []
    let (now, running) = (kernel.now(), checks)
    checks = []
    for var check in running where canReceive && !check.channel.hasEnded && check.channel.hasCarrier
    {
      var silent = check.targets.filter { !hasAnswered($0, since: check.began) }
      if let gateway = check.gateway, !hasAnswered(gateway, since: check.began, orRecently: true) {
        silent.insert(gateway, at: 0)
      }
      let isDue = now >= check.nextAttempt
      if silent.isEmpty || isDue && check.attempts == Limits.pathAttempts {
        if silent.allSatisfy({ check.solicited.contains($0.address) }) {
          results.append((check.channel, result(of: check)))
        }
        continue
      }
      if isDue { attempt(&check, silent, in: host) }
      checks.append(check)
    }
    deadline = checks.map(\.nextAttempt).min() ?? .distantFuture
    return results
  }

  private mutating func attempt(_ check: inout Check, _ silent: [Neighbor], in host: HostSnapshot) {
    check.attempts += 1
    check.nextAttempt = kernel.now() + Limits.pathAttemptInterval
    let witnesses = check.witnesses.filter { !hasAnswered($0, since: check.began) }
    for (index, (address, link)) in (silent + witnesses).enumerated() {
      guard let source = host.source(for: address, on: link.index) else { continue }
      // The address may have gone to a MAC address whose announcements this host has missed.
      let isStale = index < silent.count && check.attempts > Limits.pathAttempts / 2
      var destination = hardware[address]
      if destination == nil || isStale, broadcasts.spend(at: kernel.now()) {
        destination = nil
      } else if destination == nil {
        continue
      }
      let isSent = log.attempt { [kernel] () throws(HostNetworkError) in
        try kernel.solicit(address, at: destination, from: source, on: link)
      }
      if isSent { check.solicited.append(address) }
    }
    guard check.attempts == 2 else { return }
    for (address, link) in check.targets where !hasAnswered((address, link), since: check.began) {
      guard !check.witnesses.contains(where: { $0.link == link }),
        let known = try? kernel.neighbors(address.family, on: link)
      else { continue }
      let others = known.filter {
        $0.1 != hardware[address] && !check.channel.addresses.contains($0.0)
      }
      for (witness, mac) in others.prefix(Limits.maxReferenceNeighbors) {
        hardware[witness] = mac
        check.witnesses.append((witness, link))
        watch((witness, link))
      }
    }
  }

  private func result(of check: Check) -> PathObservation {
    let unanswered = check.targets.filter { !hasAnswered($0, since: check.began) }
    let hasGateway = check.gateway.map { hasAnswered($0, since: check.began, orRecently: true) }
    var reached = (check.targets + check.witnesses).filter { hasAnswered($0, since: check.began) }
    if hasGateway == true, let gateway = check.gateway { reached.append(gateway) }
    // A group may span networks, and an answer on one says nothing about the others.
    let isValid = unanswered.allSatisfy { silent in reached.contains { $0.link == silent.link } }
    return PathObservation(
      unanswered: unanswered.map(\.address),
      reachesNetwork: isValid && !reached.isEmpty,
      hasGateway: hasGateway ?? check.hasRoute)
  }

  /// - Parameter orRecently: lets the checks of many addresses share a gateway's reply.
  private func hasAnswered(_ neighbor: Neighbor, since: Instant, orRecently: Bool = false) -> Bool {
    answeredAt[neighbor.address].map {
      $0 + (orRecently ? Limits.gatewayReplyValidity : .zero) >= since
    }
      ?? false
  }

  private mutating func watch(_ neighbor: Neighbor) {
    guard !watched.contains(where: { $0 == neighbor }) else { return }
    watched = watched.suffix(Limits.watchedNeighbors - 1) + [neighbor]
  }
}
