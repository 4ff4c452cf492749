internal import ClientProtocol
internal import Determinism
internal import JSONText
internal import NetworkTypes
internal import RaftTypes

extension JSONWriter {
  /// Writes a service address's definition in the format that `POST /v1/addresses` accepts.
  mutating func writeDefinition(of service: ServiceAddress) {
    let (options, check, balancer) = (service.options, service.check, service.options.balancer)
    let texts: [(StaticString, String?)] = [
      ("address", "\(service.address)"),
      ("name", service.name == "\(service.address)" ? nil : service.name),
      ("policy", service.policy.rawValue), ("interface", service.interface),
      ("check", check?.probe.description), ("hook", service.hook), ("apart", service.apart),
      ("hook_failure", service.hook.map { _ in options.hookFailureCounts ? "move" : "ignore" }),
      ("unit", options.unit?.name), ("protocol", balancer.map { $0.isUDP ? "udp" : "tcp" }),
      ("backend_prefix", balancer?.prefix), ("backend_check", balancer.map { $0.check ?? "none" }),
    ]
    let hasDefaultGrace = options.startGrace == ServiceAddressOptions.defaultStartGrace
    let spans: [(StaticString, TimeSpan?)] = [
      ("interval", check?.interval), ("timeout", check?.timeout), ("failback", service.failback),
      ("hook_timeout", options.hookTimeout), ("verify_interval", options.verifyInterval),
      ("stop_timeout", options.unit?.stopTimeout),
      ("start_grace", hasDefaultGrace ? nil : options.startGrace),
    ]
    let numbers: [(StaticString, UInt64?)] = [
      ("rise", check.map { UInt64($0.rise) }), ("fall", check.map { UInt64($0.fall) }),
      ("port", balancer.map { UInt64($0.port) }),
    ]
    beginObject()
    for case (let name, let text?) in texts { member(name, text) }
    for case (let name, let span?) in spans {
      let milliseconds = span.milliseconds
      member(name, milliseconds % 1000 == 0 ? "\(milliseconds / 1000)s" : "\(milliseconds)ms")
    }
    for case (let name, let number?) in numbers { member(name, number) }
    list("nodes", service.nodes) { $0.value($1.number) }
    list("group", options.group) { $0.value("\($1)") }
    list("backends", balancer?.backends ?? []) { $0.value("\($1)") }
    endObject()
  }

  private mutating func list<Element>(
    _ name: StaticString, _ elements: [Element], _ write: (inout JSONWriter, Element) -> Void
  ) {
    guard !elements.isEmpty else { return }
    self.name(name)
    beginArray()
    for element in elements { write(&self, element) }
    endArray()
  }
}
