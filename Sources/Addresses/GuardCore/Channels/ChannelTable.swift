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
    byEndpoint[channel.endpoint] = channel
    for address in channel.addresses { byAddress[address] = channel }
  }

  mutating func remove(_ channel: GuardChannel) {
    if let index = all.firstIndex(where: { $0 === channel }) { all.remove(at: index) }
    byEndpoint[channel.endpoint] = nil
    for address in channel.addresses { byAddress[address] = nil }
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
    return sockets.count < Limits.channels
      ? nil : "vipguard already has \(Limits.channels) connections; restart kvnode"
  }

  func rejection(of channel: GuardChannel) -> String? {
    if let taken = channel.addresses.first(where: { byAddress[$0] != nil }) {
      return "vipguard already manages \(taken) for another client; check for a second kvnode"
    }
    guard all.count < Limits.channels else {
      return "vipguard already manages \(Limits.channels) groups of addresses; remove some"
    }
    if channel.isVIP, vip != nil { return Self.secondNode }
    guard let networks = channel.isVIP ? settings.vipNetworks : settings.networks,
      let outside = channel.addresses.first(where: { !Self.networks(networks, contain: $0) })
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
    let outside = rule.targets.map(\.address).first {
      $0.family != channel.addresses[0].family || !Self.networks(settings.networks, contain: $0)
    }
    return outside.map { "the backend \($0) is outside vipguard's --networks" }
  }

  private static func networks(_ networks: [IPNetwork], contain address: IPAddress) -> Bool {
    networks.contains { $0.contains(address) }
  }
}
