import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

/// kvnode's sockets and channels, and what they are permitted to do.
struct ChannelTable {
  private static let secondNode =
    "vipguard already serves another kvnode; each node needs its own vipguard"

  private let settings: GuardSettings
  var sockets = SortedMap<GuardSocketID, (process: Int32, user: UInt32)>()
  /// The VIP's channel comes first, so that service addresses never delay it.
  private(set) var all: [GuardChannel] = []
  private var byEndpoint = SortedMap<GuardChannel.Endpoint, GuardChannel>()
  private var byAddress = SortedMap<IPAddress, GuardChannel>()
  /// Outlives channels, so that kvnode cannot reconnect and claim with an older term.
  private var terms = SortedMap<IPAddress, (cluster: ClusterID, term: Term)>()

  init(_ settings: GuardSettings) { self.settings = settings }

  subscript(endpoint: GuardChannel.Endpoint) -> GuardChannel? { byEndpoint[endpoint] }
  subscript(address: IPAddress) -> GuardChannel? { byAddress[address] }

  var vip: GuardChannel? { all.first?.isVIP == true ? all.first : nil }

  mutating func insert(_ channel: GuardChannel) {
    all.insert(channel, at: channel.isVIP ? 0 : all.count)
    move(channel, to: channel.endpoint)
    for address in channel.addresses { byAddress[address] = channel }
  }

  mutating func remove(_ channel: GuardChannel) {
    if let index = all.firstIndex(where: { $0 === channel }) { all.remove(at: index) }
    byEndpoint[channel.endpoint] = nil
    for address in channel.addresses { byAddress[address] = nil }
  }

  mutating func move(_ channel: GuardChannel, to endpoint: GuardChannel.Endpoint) {
    byEndpoint[channel.endpoint] = nil
    channel.endpoint = endpoint
    if endpoint != .detached { byEndpoint[endpoint] = channel }
  }

  mutating func regroup(_ channel: GuardChannel, as hello: GuardHello) {
    for address in channel.addresses { byAddress[address] = nil }
    channel.hello = hello
    for address in channel.addresses { byAddress[address] = channel }
  }

  func latestTerm(of channel: GuardChannel) -> Term? {
    terms[channel.addresses[0]].flatMap { $0.cluster == channel.hello.cluster ? $0.term : nil }
  }

  mutating func record(_ term: Term, of channel: GuardChannel) {
    if terms.count >= Limits.rememberedTerms {
      terms.removeAll { [byAddress] address, _ in byAddress[address] == nil }
    }
    terms[channel.addresses[0]] = (channel.hello.cluster, term)
  }

  // MARK: Permissions

  func rejection(ofProcess process: Int32, user: UInt32) -> String? {
    guard user == 0 || user == settings.user else {
      return "user \(user) is not allowed to use this vipguard; see its --uid option"
    }
    guard sockets.values.first?.process ?? process == process else { return Self.secondNode }
    return sockets.count < Limits.sockets
      ? nil : "vipguard already has \(Limits.sockets) connections; restart kvnode"
  }

  func rejection(of channel: GuardChannel) -> String? {
    if let reason = rejection(of: channel.addresses, on: channel) { return reason }
    guard all.count < Limits.channels else {
      return "vipguard already manages \(Limits.channels) groups of addresses; remove some"
    }
    return channel.isVIP && vip != nil ? Self.secondNode : nil
  }

  func rejection(of addresses: [IPAddress], on channel: GuardChannel) -> String? {
    if let taken = addresses.first(where: { byAddress[$0] ?? channel !== channel }) {
      if let other = byAddress[taken], other.endpoint == .detached {
        let advice = PinRecord.removalAdvice(for: other.addresses[0])
        return "\(taken) is pinned on this host for another group or a newer kvnode; \(advice)"
      }
      return "vipguard already manages \(taken) for another client; check for a second kvnode"
    }
    guard let networks = channel.isVIP ? settings.vipNetworks : settings.networks,
      let outside = addresses.first(where: { !Self.networks(networks, contain: $0) })
    else { return nil }
    guard channel.isVIP || !networks.isEmpty else {
      return "vipguard is not configured for service addresses; start it with --networks"
    }
    let flag = channel.isVIP ? "--vip-networks" : "--networks"
    return "\(outside) is outside the networks that vipguard may manage (\(flag)); "
      + "run kvctl setup on this host, or restart vipguard with it allowed"
  }

  func rejection(of rule: PortForwardingRule, on channel: GuardChannel) -> String? {
    guard !channel.isVIP else { return "load balancing is supported only for service addresses" }
    if let source = rule.source,
      source.family != channel.addresses[0].family || !channel.addresses.contains(source)
    {
      return "the source \(source) must be in the group of \(channel.addresses[0]), "
        + "and of the same IP version"
    }
    let outside = rule.targets.first { !allows($0, on: channel) }
    return outside.map { "the backend \($0.address) is outside vipguard's --networks" }
  }

  func allows(_ backend: PortForwardingRule.Target, on channel: GuardChannel) -> Bool {
    backend.address.family == channel.addresses[0].family
      && Self.networks(settings.networks, contain: backend.address)
  }

  private static func networks(_ networks: [IPNetwork], contain address: IPAddress) -> Bool {
    networks.contains { $0.contains(address) }
  }
}
