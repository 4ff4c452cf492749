internal import ClientProtocol
internal import JSONText
internal import NetworkTypes

extension JSONWriter {
  /// Writes every configured balancer. A configured backend that the holder has not reported is
  /// `unknown`.
  mutating func writeBalancers(of status: ServiceAddressOverview.AddressStatus) {
    let service = status.entry.service
    beginArray()
    for config in service.options.balancers {
      let report = status.balancers.first { $0.listener == config.listener }
      let reported = report?.backends ?? []
      beginObject()
      member("name", config.name ?? service.name)
      member("port", UInt64(config.port))
      member("protocol", config.isUDP ? "udp" : "tcp")
      member("reported", report != nil)
      name("backends")
      beginArray()
      for backend in reported { write(backend, state: backend.verdict.rawValue) }
      for server in config.backends + [config.fallback].compactMap(\.self)
      where !reported.contains(where: { $0.target == server.target }) {
        var backend = BalancerStatus.Backend(server.target, weight: server.weight, .pending)
        backend.isFallback = server == config.fallback
        write(backend, state: "unknown")
      }
      endArray()
      name("warnings")
      beginArray()
      for warning in report?.warnings ?? [] { value(warning) }
      endArray()
      endObject()
    }
    endArray()
  }

  private mutating func write(_ backend: BalancerStatus.Backend, state: String) {
    beginObject()
    member("endpoint", "\(backend.target)")
    member("state", state)
    member("weight", UInt64(backend.weight))
    member("remark", backend.remark)
    member("registered", backend.isRegistered)
    member("fallback", backend.isFallback)
    member("connections", orNull: backend.traffic?.connections)
    member("bytes_to_backend", orNull: backend.traffic?.bytesToBackend)
    member("bytes_from_backend", orNull: backend.traffic?.bytesFromBackend)
    endObject()
  }
}
