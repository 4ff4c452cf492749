internal import NetworkTypes

/// The connections that a kernel has assigned to backends: connection tracking entries in NAT mode,
/// and elements of an nftables map in direct mode.
struct FlowTable {
  struct Entry {
    let address: IPAddress
    let isDirect: Bool
    let flow: FlowOverride
  }

  private var entries: [Entry] = []

  /// The addresses with translated connections, which are forwarded even without a rule.
  var translatedAddresses: [IPAddress] { entries.filter { !$0.isDirect }.map(\.address) }

  func translates(_ address: IPAddress) -> Bool {
    entries.contains { !$0.isDirect && $0.address == address }
  }

  mutating func removeAll(where isRemoved: (Entry) -> Bool) { entries.removeAll(where: isRemoved) }

  /// Looks up the packet's connection, or assigns it by the rule. Nil if the packet is rejected.
  mutating func forward(
    from client: IPAddress, port: UInt16, to address: IPAddress, by rule: PortForwardingRule
  ) -> FlowOverride? {
    let flows = flows(of: address, rule)
    if let known = flows.first(where: { $0.clientPort == port && $0.client == client }) {
      return known
    }
    guard let backend = rule.backend(for: client, port: port) else { return nil }
    let taken = rule.isDirect ? [] : flows.filter { $0.backend == backend }.map(\.sourcePort)
    var sourcePort = port
    while taken.contains(sourcePort) { sourcePort += 1 }
    let flow = FlowOverride(
      rule.listener, client: client, clientPort: port, backend: backend, sourcePort: sourcePort)
    entries.append(Entry(address: address, isDirect: rule.isDirect, flow: flow))
    return flow
  }

  /// A connection that the kernel already has keeps its backend.
  mutating func restore(_ flow: FlowOverride, of address: IPAddress, by rule: PortForwardingRule) {
    let isKnown = flows(of: address, rule).contains {
      $0.clientPort == flow.clientPort && $0.client == flow.client
    }
    if !isKnown { entries.append(Entry(address: address, isDirect: rule.isDirect, flow: flow)) }
  }

  mutating func scan(_ address: IPAddress, by rules: [PortForwardingRule]) -> FlowScan {
    var scan = FlowScan(address)
    for rule in rules {
      entries.removeAll {
        rule.isUDP && $0.flow.listener == rule.listener && $0.address == address
          && (rule.evicted.contains($0.flow.backend) || !rule.targets.contains($0.flow.backend))
      }
      let flows = flows(of: address, rule)
      scan.overrides += flows.filter {
        $0.sourcePort != $0.clientPort
          || $0.backend != rule.backend(for: $0.client, port: $0.clientPort)
      }
      for target in rule.targets {
        var observation = BackendObservation(rule.listener, target)
        observation.traffic = BackendTraffic()
        observation.traffic?.connections = UInt64(flows.count { $0.backend == target })
        scan.backends.append(observation)
      }
    }
    return scan
  }

  private func flows(of address: IPAddress, _ rule: PortForwardingRule) -> [FlowOverride] {
    entries.filter { $0.flow.listener == rule.listener && $0.address == address }.map(\.flow)
  }
}

extension PortForwardingRule {
  /// Any hash serves in place of the kernel's, as long as all hosts agree.
  fileprivate func backend(for client: IPAddress, port: UInt16) -> Target? {
    guard !buckets.isEmpty else { return nil }
    let hash = client.bytes.reduce(seed ^ UInt32(hasClientAffinity ? 0 : port)) {
      ($0 ^ UInt32($1)) &* 0x9E37_79B1
    }
    return targets[Int(buckets[Int(hash >> 16) % buckets.count])]
  }
}
