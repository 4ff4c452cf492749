package import ClientProtocol
internal import Determinism
package import NetworkTypes
internal import RaftTypes

// Validation, and conversion to and from the replicated form.
extension ServiceAddressDefinition {
  /// Converts from the stored form. Defaults are filled in, except in fields with `hidesDefault`.
  package init(_ service: ServiceAddress) {
    let (options, address) = (service.options, "\(service.address)")
    self.init(
      address, name: service.name == address ? nil : service.name, policy: service.policy,
      nodes: service.nodes, interface: service.interface, hook: service.hook,
      failback: service.failback.map(Duration.init(span:)), apart: service.apart)
    if let stored = service.check {
      (check, rise, fall) = (stored.probe.description, UInt64(stored.rise), UInt64(stored.fall))
      (interval, timeout) = (Duration(span: stored.interval), Duration(span: stored.timeout))
    }
    extraChecks = options.extraProbes.map(\.description)
    if hook != nil { hookFailure = options.hookFailureCounts ? .move : .ignore }
    hookTimeout = options.hookTimeout.map(Duration.init(span:))
    verifyInterval = options.verifyInterval.map(Duration.init(span:))
    unit = options.unit?.name
    stopTimeout = options.unit.map { Duration(span: $0.stopTimeout) }
    startGrace = options.startGrace.map(Duration.init(span:))
    group = options.group.map(\.description)
    source = options.source?.description
    probe = options.isProbed ? .on : .off
    quorum = options.isQuorumOptional ? .optional : .required
    balancers = options.balancers.map(Balancer.init)
    removeDefaults(where: \.hidesDefault)
  }

  /// Validates the definition, and returns it in standard spelling and without default values. The
  /// server also checks it against the members and the other addresses.
  public func canonical() throws(ValidationError) -> Self {
    var result = Self(try stored())
    result.removeDefaults()
    result.unknownMembers = unknownMembers
    for (index, balancer) in balancers.enumerated() {
      result.balancers[index].removeDefaults()
      result.balancers[index].unknownMembers = balancer.unknownMembers
      if result.balancers[index].backendCheck == balancer.defaultCheck {
        result.balancers[index].backendCheck = nil
      }
    }
    return result
  }

  /// Parses a unicast, non-loopback address. A prefix length is ignored, because the address is
  /// always configured as /32 or /128.
  package static func ipAddress(_ text: String) -> IPAddress? {
    let parts = text.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
    guard let address = IPAddress(String(parts[0])), !address.isLoopback, !address.isMulticast,
      !address.isUnspecified,
      parts.count == 1
        || parts.count == 2 && Int(UInt8(parts[1]) ?? .max) <= 8 * address.bytes.count
    else { return nil }
    return address
  }

  package func stored() throws(ValidationError) -> ServiceAddress {
    try validateBounds()
    let primary = try Self.unicast(address, "address")
    var service = ServiceAddress(
      primary, name: try Self.label(name, "name") ?? "\(primary)", policy: policy ?? .spread)
    try require(
      nodes.areDistinct && !nodes.contains(NodeID(0)), "nodes",
      "must list each member once, by its node ID (1 or higher)")
    if let bytes = interface?.utf8 {
      try require(
        (1...Limits.interfaceBytes).contains(bytes.count)
          && bytes.allSatisfy { (0x21...0x7E).contains($0) && !"/:".utf8.contains($0) },
        "interface", "must be a name as `ip link` shows it")
    }
    (service.nodes, service.interface, service.failback) = (nodes, interface, failback?.span)
    service.apart = try Self.label(apart, "apart")
    service.check = try storedCheck()
    for text in extraChecks {
      service.options.extraProbes.append(try Self.probe(text, "extra_checks"))
    }
    try require(service.probes.areDistinct, "extra_checks", "must not repeat a check")
    try storeHook(in: &service)
    try storeUnit(in: &service)
    try storeAddresses(in: &service)
    service.options.isProbed = probe != .off
    if quorum == .optional { try storeOptionalQuorum(in: &service) }
    try require(
      balancers.count <= PortForwardingRule.maxPerAddress, "balancers", Self.balancerLimitRule)
    for (index, balancer) in balancers.enumerated() {
      do {
        try Self.requireUnredacted(balancer.backendCheck, "backend_check")
        try Self.requireUnredacted(balancer.backendPrefix, "backend_prefix")
        service.options.balancers.append(try balancer.stored(addingTo: service))
      } catch {
        throw error.inBalancer(index)
      }
    }
    return service
  }

  static let balancerLimitRule =
    "are limited to \(PortForwardingRule.maxPerAddress) per address: use another address"

  private static func requireUnredacted(_ text: String?, _ key: String) throws(ValidationError) {
    try require(
      text?.hasSuffix(ServiceAddress.redactionMark) != true, key,
      "is redacted, because it was read without the role root: read the definition as root")
  }

  private static func probe(_ text: String, _ key: String) throws(ValidationError)
    -> HealthCheck.Probe
  {
    let probe = HealthCheck.Probe(text)
    for form in [text, probe?.description] { try requireUnredacted(form, key) }
    let forms =
      text.hasPrefix("program:")
      ? "a check of the node itself: program:NAME for a file in addresses.programs, and at most 32 "
        + "arguments on one line of 1,024 bytes. No shell runs it, so | & ; < > $ ` and \\ are "
        + "allowed only in closed quotes"
      : "a check of the node itself: http(s)://127.0.0.1:8080/health, tcp://127.0.0.1:5432, "
        + "process:NAME or program:NAME"
    return try parse(text, key, as: forms) { _ in probe }
  }

  private func storedCheck() throws(ValidationError) -> HealthCheck? {
    guard let check else {
      try require(extraChecks.isEmpty, "extra_checks", "needs a check: put the first one there")
      try require(
        policy != .follow, "policy",
        "follow needs a check: the address is assigned only to a node where that check passes")
      return nil
    }
    var stored = HealthCheck(try Self.probe(check, "check"))
    let timing = CheckTiming(interval: interval, timeout: timeout, rise: rise, fall: fall)
    try timing.validate(fieldPrefix: "")
    (stored.interval, stored.timeout) = (timing.interval.span, timing.timeout.span)
    (stored.rise, stored.fall) = (UInt8(timing.rise), UInt8(timing.fall))
    return stored
  }

  private func storeHook(in service: inout ServiceAddress) throws(ValidationError) {
    service.hook = try Self.label(hook, "hook")
    for key in try Self.field("hook").dependents {
      try require(hook != nil || self[key] == nil, key, "needs a hook")
    }
    for case (let key, let time?) in [
      ("hook_timeout", hookTimeout), ("verify_interval", verifyInterval),
    ] {
      try require(
        time >= Limits.minHookTime, key, "must be at least \(Limits.minHookTime.fieldText)")
    }
    service.options.hookFailureCounts = hook != nil && hookFailure != .ignore
    service.options.hookTimeout = hookTimeout?.span
    service.options.verifyInterval = verifyInterval?.span
  }

  private func storeUnit(in service: inout ServiceAddress) throws(ValidationError) {
    if unit == nil || !service.probes.contains(where: \.needsRunningService) {
      try require(
        startGrace == nil, "start_grace", "needs a unit and a tcp, http, https or process check")
    } else {
      // Store even the default, so that the definition requires the feature level at which standbys
      // skip the check.
      service.options.startGrace = startGrace?.span ?? ServiceAddressOptions.defaultStartGrace
    }
    guard let unit else { return try require(stopTimeout == nil, "stop_timeout", "needs a unit") }
    let name = try parse(
      unit, "unit", as: "the name of a systemd service, such as haproxy.service",
      ManagedSystemdUnit.fullName)
    let (seconds, fraction) = (stopTimeout ?? Self.defaultStopTimeout).components
    let range = Limits.stopSeconds
    try require(
      range.contains(seconds) && fraction == 0, "stop_timeout",
      "must be whole seconds from \(range.lowerBound)s to \(range.upperBound)s")
    service.options.unit = ManagedSystemdUnit(name, stopSeconds: UInt8(seconds))
  }

  private func storeOptionalQuorum(in service: inout ServiceAddress) throws(ValidationError) {
    try require(
      unit == nil, "quorum",
      "cannot be optional with a unit, which could then run on two hosts: run the service on "
        + "every host, and give the address a check")
    try require(
      service.isStateless, "quorum",
      "cannot be optional with the policy \(service.policy.rawValue), which stands for one "
        + "particular host: without a quorum, two hosts could each take that role")
    try require(
      verifyInterval == nil, "quorum",
      "cannot be optional with verify_interval: if a hook moves the address, silence on the "
        + "network segment does not show that its holder has failed")
    service.options.isQuorumOptional = true
  }

  private func storeAddresses(in service: inout ServiceAddress) throws(ValidationError) {
    for text in group { service.options.group.append(try Self.unicast(text, "group")) }
    try require(
      service.addresses.areDistinct, "group",
      "must list each address once, and not the service address itself")
    guard let source else { return }
    let parsed = try Self.unicast(source, "source")
    try require(
      parsed.family == service.address.family, "source", "must have the address's IP version")
    try require(
      !service.addresses.contains(parsed), "source", "must differ from the address and its group")
    let limit = ServiceAddressOptions.maxGroupedAddresses
    try require(group.count < limit, "source", "and group may have \(limit) addresses together")
    service.options.source = parsed
  }

  private static func unicast(_ text: String, _ key: String) throws(ValidationError) -> IPAddress {
    try parse(
      text, key, as: "a unicast IP address that other hosts can reach, such as 10.0.0.50", ipAddress
    )
  }

  static func label(_ text: String?, _ key: String) throws(ValidationError) -> String? {
    try require(
      text.map(ServiceAddress.isName) ?? true, key,
      "must have 1 to 64 letters, digits, dots, dashes and underscores")
    return text
  }
}

extension Array where Element: Equatable {
  /// Whether no element repeats. Takes quadratic time, so the caller must bound the count first.
  var areDistinct: Bool { indices.allSatisfy { !self[..<$0].contains(self[$0]) } }
}
