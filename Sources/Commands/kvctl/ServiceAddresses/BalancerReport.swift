internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import NetworkTypes
internal import ProcessSupport
internal import RaftTypes

/// One balancer in the output of `kvctl balancer ls`.
struct BalancerReport {
  private let list: ServiceAddressList
  private let address: ServiceAddressList.Address
  private let balancer: ServiceAddressDefinition.Balancer

  static func all(matching text: String?, in list: ServiceAddressList) throws -> [Self] {
    try list.balancers(matching: text).flatMap { selection in
      let address = try list.address(selection.definition.address)
      return selection.balancers.map { Self(list: list, address: address, balancer: $0) }
    }
  }

  private var name: String { balancer.name ?? address.name }

  private var status: ServiceAddressList.Balancer? {
    address.balancers.first { $0.listener == balancer.listener }
  }

  /// The backend health summary. The holder's health message describes the whole address, so it is
  /// used only if the address has a single balancer.
  private var state: String? {
    guard address.balancers.count > 1 else {
      return list.nodes.first { $0.id == address.holder }?.health
        .first { $0.address == address.address }?.remark
    }
    guard let status, status.isReported else { return nil }
    let backends = status.backends.filter { !$0.isFallback }
    return "\(backends.count(where: \.isActive)) of \(backends.count) backends active"
  }

  func lines(isWide: Bool) -> [String] {
    let backends = status?.backends ?? []
    var fields: [(String, String?)] = [
      ("listen", "\(address.address) \(balancer.listener)"),
      ("holder", address.holder.map { "\($0)" } ?? "none; see kvctl address ls"),
      ("source", address.definition?.source),
    ]
    fields += ["mode", "affinity", "backends", "drained", "fallback"].map { ($0, balancer[$0]) }
    fields += [
      ("prefix", balancer.backendPrefix), ("state", state),
      (address.balancers.count > 1 ? "address" : "condition", list.summary(of: address)),
    ]
    fields += (status?.warnings ?? []).map { ("warning", $0) }
    let remarks = backends.filter { !$0.remark.isEmpty }
      .flatMap { Self.field("note", "\($0.endpoint): \($0.remark)", isWide: isWide) }
    return [name] + fields.flatMap { Self.field($0, $1, isWide: isWide) }
      + (backends.isEmpty ? [] : table.lines) + remarks
  }

  private var table: Table {
    var table = Table([
      ("  BACKEND", .left), ("WEIGHT", .right), ("CONNS", .right), ("SENT", .right),
      ("RECEIVED", .right), ("HEALTH", .left),
    ])
    for backend in status?.backends ?? [] {
      let role = backend.isFallback ? ", fallback" : backend.weight == 0 ? ", drained" : ""
      let received = balancer.mode == .direct ? nil : backend.bytesFromBackend
      table.add([
        "  " + backend.endpoint, "\(backend.weight)", backend.connections.map { "\($0)" } ?? "-",
        backend.bytesToBackend.map(NumberFormat.bytes) ?? "-",
        received.map(NumberFormat.bytes) ?? "-", backend.state.rawValue + role,
      ])
    }
    return table
  }

  func write(to json: inout JSONWriter) {
    json.member("name", name)
    json.member("address", address.address)
    json.member("port", UInt64(balancer.port))
    json.member("protocol", (balancer.transport ?? .tcp).rawValue)
    json.member("mode", (balancer.mode ?? .nat).rawValue)
    json.member("holder", orNull: address.holder?.number)
    json.member("condition", list.condition(of: address).state.rawValue)
    json.member("reported", status?.isReported == true)
    json.member("configured", balancer.backends)
    json.member("drained", balancer.drained)
    json.member("backends", each: status?.backends ?? []) { json, backend in
      json.member("endpoint", backend.endpoint)
      json.member("state", backend.state.rawValue)
      json.member("weight", backend.weight)
      json.member("registered", backend.isRegistered)
      json.member("fallback", backend.isFallback)
      json.member("remark", backend.remark)
      json.member("connections", orNull: backend.connections)
      json.member("bytes_to_backend", orNull: backend.bytesToBackend)
      json.member("bytes_from_backend", orNull: backend.bytesFromBackend)
    }
    json.member("warnings", status?.warnings ?? [])
  }

  /// Formats a labeled value within 80 columns, wrapping a list onto further lines.
  static func field(_ label: String, _ value: String?, isWide: Bool = false) -> [String] {
    guard let value else { return [] }
    let text = ControlCharacterEscaper.escape(value)
    let spaced = text.replacing(", ", with: ",").replacing(",", with: ", ")
    // Keys are shown verbatim.
    let parts = isWide || ["prefix", "warning"].contains(label) ? [text] : Table.fold(spaced, 67)
    return parts.enumerated().map { number, part in
      let label = number == 0 ? label : ""
      return "  " + label + String(repeating: " ", count: 10 - label.count) + part
    }
  }
}
