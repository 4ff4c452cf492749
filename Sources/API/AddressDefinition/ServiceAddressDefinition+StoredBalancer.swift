internal import ClientProtocol
internal import Determinism
internal import NetworkTypes

// Validation, and conversion to and from the replicated form.
extension ServiceAddressDefinition.Balancer {
  init(_ config: LoadBalancerConfig) {
    self.init(
      port: config.port, transport: config.isUDP ? .udp : .tcp,
      backends: config.backends.map(\.description))
    (name, backendPrefix, fallback) = (config.name, config.prefix, config.fallback?.endpoint)
    mode = config.isDirect ? .direct : .nat
    onBackendDown = config.resetsConnections ? .reset : .keep
    affinity = config.hasClientAffinity ? .client : .connection
    (backendCheck, backendCheckPort) = (config.check ?? "none", config.checkPort)
    (backendCheckTLS, backendCheckHost) = (config.checkUsesTLS, config.checkHost)
    backendCheckInterval = Duration(span: config.checkInterval)
    backendCheckTimeout = Duration(span: config.checkTimeout)
    (backendCheckRise, backendCheckFall) = (UInt64(config.checkRise), UInt64(config.checkFall))
    drained = config.backends.filter { $0.drainedWeight > 0 }
      .map { "\($0.endpoint)=\($0.drainedWeight)" }
    removeDefaults(where: \.hidesDefault)
  }

  func stored(addingTo service: ServiceAddress) throws(DefinitionError) -> LoadBalancerConfig {
    try validateBounds()
    guard port > 0 else { throw DefinitionError("port", "a balancer needs a port from 1 to 65535") }
    try require(
      !service.options.balancers.contains { $0.listener == listener }, "port",
      "\(listener) already has a balancer on this address")
    var config = LoadBalancerConfig(on: service.address, port: port, isUDP: transport == .udp)
    if name != service.name { config.name = try ServiceAddressDefinition.label(name, "name") }
    (config.isDirect, config.hasClientAffinity) = (mode == .direct, affinity == .client)
    guard !backends.isEmpty || backendPrefix != nil else {
      throw DefinitionError("backends", "a balancer needs backends, or a backend_prefix")
    }
    try require(
      (1...Limits.textBytes).contains(backendPrefix?.utf8.count ?? 1), "backend_prefix",
      "must have 1 to \(Limits.textBytes) bytes")
    config.prefix = backendPrefix
    for text in backends { config.backends.append(try server(text, "backends", of: service)) }
    let targets = config.backends.map(\.target)
    try require(targets.areDistinct, "backends", "must list each server once")
    if let fallback {
      let server = try server(fallback, "fallback", of: service)
      try require(!fallback.contains("="), "fallback", "must be IP:PORT, without a weight")
      try require(!targets.contains(server.target), "fallback", "must not also be a backend")
      config.fallback = server
    }
    // A client may change `backends` without `drained`, so a stale entry is no error.
    for text in drained {
      let entry = try Self.backend(text, "drained")
      if let index = targets.firstIndex(of: entry.target), config.backends[index].weight == 0 {
        config.backends[index].drainedWeight = entry.weight
      }
    }
    try storeCheck(in: &config)
    config.resetsConnections = onBackendDown == .reset
    return config
  }

  private static func backend(_ text: String, _ key: String) throws(DefinitionError) -> Backend {
    try parse(text, key, as: "IP:PORT, or IP:PORT=WEIGHT up to 1000") { Backend($0) }
  }

  private func server(_ text: String, _ key: String, of service: ServiceAddress)
    throws(DefinitionError) -> Backend
  {
    let server = try Self.backend(text, key)
    try require(
      server.address.family == service.address.family, key,
      "must have the address's IP version, unlike \(server.endpoint)")
    try require(
      ![service.address, service.options.source].contains(server.address), key,
      "must not be on the service address itself or its source, as \(server.endpoint) is")
    guard mode == .direct else { return server }
    try require(
      server.port == port, key,
      "must use port \(port), unlike \(server.endpoint): direct mode does not translate ports")
    try require(
      ServiceAddressDefinition.ipAddress("\(server.address)") != nil
        && !service.addresses.contains(server.address), key,
      "must be on another host in direct mode, unlike \(server.endpoint)")
    return server
  }

  private func storeCheck(in config: inout LoadBalancerConfig) throws(DefinitionError) {
    let check = backendCheck.map { $0.hasPrefix("/") ? $0 : $0.lowercased() } ?? defaultCheck
    let isHTTP = check.hasPrefix("/") && HealthCheck.Probe("http://localhost" + check) != nil
    try require(
      isHTTP || ["tcp", "none"].contains(check), "backend_check",
      "must be tcp, none, or the path of an HTTP check")
    guard check != "none" else {
      var changed = self
      changed.removeDefaults()
      for key in try Self.field("backend_check").dependents {
        try require(changed[key] == nil, key, "needs a backend_check: tcp or an HTTP path")
      }
      return
    }
    try require(backendCheckPort != 0, "backend_check_port", "must be \(UInt16.expectedText)")
    let needsPath = "needs an HTTP path as backend_check, such as /health"
    try require(isHTTP || backendCheckTLS != true, "backend_check_tls", needsPath)
    if let host = backendCheckHost {
      try require(isHTTP, "backend_check_host", needsPath)
      // The value is copied into an HTTP request, so it must not be able to end the header.
      try require(
        (1...Limits.textBytes).contains(host.utf8.count)
          && host.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-._:[]".contains($0))
          },
        "backend_check_host", "must be a host name with an optional port, such as example.com")
    }
    let timing = CheckTiming(
      interval: backendCheckInterval, timeout: backendCheckTimeout, rise: backendCheckRise,
      fall: backendCheckFall)
    try timing.validate(fieldPrefix: "backend_check_")
    (config.check, config.checkPort) = (check, backendCheckPort)
    (config.checkUsesTLS, config.checkHost) = (backendCheckTLS == true, backendCheckHost)
    (config.checkInterval, config.checkTimeout) = (timing.interval.span, timing.timeout.span)
    (config.checkRise, config.checkFall) = (UInt8(timing.rise), UInt8(timing.fall))
  }
}
