extension ServiceAddress {
  /// Replaces a setting that the caller may not read. No valid definition contains it, so a
  /// redacted one cannot be written back.
  package static let redactionMark = "(not shown)"

  /// The definition as a user without the role root sees it: without the paths of HTTP checks and
  /// the arguments of programs, which may contain tokens, and without the backend prefixes for
  /// which `mayRead` is false.
  package func redacted(mayRead: (String) -> Bool) -> ServiceAddress {
    func redacted(_ path: String) -> String { path == "/" ? path : "/" + Self.redactionMark }
    func redacted(probe: HealthCheck.Probe) -> HealthCheck.Probe {
      switch probe {
      case .http(let host, let port, let path): .http(host, port: port, path: redacted(path))
      case .https(let host, let port, let path): .https(host, port: port, path: redacted(path))
      case .program(let name, let arguments):
        .program(name, arguments: arguments.isEmpty ? [] : [Self.redactionMark])
      case .tcp, .process: probe
      }
    }
    var copy = self
    if let check { copy.check?.probe = redacted(probe: check.probe) }
    copy.options.extraProbes = options.extraProbes.map(redacted(probe:))
    for (index, balancer) in options.balancers.enumerated() {
      if let path = balancer.check, path.hasPrefix("/") {
        copy.options.balancers[index].check = redacted(path)
      }
      if let prefix = balancer.prefix, !mayRead(prefix) {
        copy.options.balancers[index].prefix = Self.redactionMark
      }
    }
    return copy
  }
}
