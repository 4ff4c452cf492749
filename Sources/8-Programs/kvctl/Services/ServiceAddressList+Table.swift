internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

extension ServiceAddressList {
  /// The output of `kvctl address ls`.
  var table: Table {
    var table = Table([
      ("ADDRESS", .left), ("NAME", .left), ("POLICY", .left), ("HOLDER", .right), ("SINCE", .left),
      ("MAY FAIL", .right), ("NODES", .left),
    ])
    for address in addresses {
      let holder = address.holder.map { "\($0.number)" } ?? "nobody"
      table.add([
        address.address, address.name, address.policy?.rawValue ?? "unknown",
        holder + (address.isMoving ? ", moving" : ""), address.since?.utc ?? "",
        "\(address.toleratedFailures)", health(of: address.address),
      ])
    }
    return table
  }

  /// Each node's health for an address: `1 healthy, 2 failing (is answered with status 503)`.
  private func health(of address: String) -> String {
    nodes.map { node in
      let health = node.health.first { $0.address == address }
      let remark = health.map { $0.remark.isEmpty ? "" : " (\($0.remark))" } ?? ""
      let state = node.isDrained ? "drained" : health?.state?.rawValue ?? "not known yet"
      return "\(node.id.number) \(state)\(remark)"
    }.joined(separator: ", ")
  }
}
