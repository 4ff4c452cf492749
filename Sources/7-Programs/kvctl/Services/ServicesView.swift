internal import JSONText
internal import RaftTypes

/// What `GET /v1/addresses` says, as far as people are shown it.
struct ServicesView {
  struct Address {
    var address = ""
    var name = ""
    var policy = ""
    var holder: UInt64?
    var since: UInt64?
    var isMoving = false
    var mayFail: UInt64 = 0
    var past: [Hold] = []
    var reason: String?
  }

  struct Hold {
    var node: UInt64 = 0
    var reason = ""
    var from: UInt64 = 0
    var until: UInt64 = 0
  }

  struct Node {
    var number: UInt64 = 0
    var isDrained = false
    var health: [(address: String, state: String, remark: String)] = []
  }

  private(set) var addresses: [Address] = []
  private(set) var nodes: [Node] = []

  init(_ document: [UInt8]) throws(CommandFailure) {
    do throws(JSONFault) {
      var scanner = JSONScanner(document)
      try read(&scanner)
    } catch {
      throw CommandFailure("the answer cannot be read: \(error)")
    }
  }

  private mutating func read(_ scanner: inout JSONScanner) throws(JSONFault) {
    try scanner.beginObject()
    while let name = try scanner.nextMember() {
      switch name {
      case "addresses":
        try scanner.beginArray()
        while try scanner.nextElement() { addresses.append(try Address(&scanner)) }
      case "nodes":
        try scanner.beginArray()
        while try scanner.nextElement() { nodes.append(try Node(&scanner)) }
      default: try scanner.skipValue()
      }
    }
    try scanner.finish()
  }

  /// As `kvctl address ls` shows it.
  var lines: [String] {
    var table = Table([
      ("ADDRESS", .left), ("NAME", .left), ("POLICY", .left), ("HOLDER", .right), ("SINCE", .left),
      ("MAY FAIL", .right), ("NODES", .left),
    ])
    for address in addresses {
      table.add([
        address.address, address.name, address.policy,
        (address.holder.map { "\($0)" } ?? "nobody") + (address.isMoving ? ", moving" : ""),
        address.since.map { LogTime(milliseconds: $0).utc } ?? "", "\(address.mayFail)",
        standings(address.address),
      ])
    }
    return table.lines
  }

  /// How each node stands to an address: `1 healthy, 2 failing (is answered with status 503)`.
  private func standings(_ address: String) -> String {
    nodes.map { node in
      let health = node.health.first { $0.address == address }
      let remark = health.map { $0.remark.isEmpty ? "" : " (\($0.remark))" } ?? ""
      let state = node.isDrained ? "drained" : health?.state ?? "not known yet"
      return "\(node.number) \(state)\(remark)"
    }.joined(separator: ", ")
  }
}

extension ServicesView.Address {
  fileprivate init(_ scanner: inout JSONScanner) throws(JSONFault) {
    try scanner.beginObject()
    while let name = try scanner.nextMember() {
      switch name {
      case "address": address = try scanner.readString()
      case "name": self.name = try scanner.readString()
      case "policy": policy = try scanner.readString()
      case "holder": holder = try scanner.readNull() ? nil : try scanner.readUInt64()
      case "since_ms": since = try scanner.readNull() ? nil : try scanner.readUInt64()
      case "reason": reason = try scanner.readNull() ? nil : try scanner.readString()
      case "moving": isMoving = try scanner.readBool()
      case "may_fail": mayFail = try scanner.readUInt64()
      case "history":
        try scanner.beginArray()
        while try scanner.nextElement() { past.append(try ServicesView.Hold(&scanner)) }
      default: try scanner.skipValue()
      }
    }
  }
}

extension ServicesView.Hold {
  fileprivate init(_ scanner: inout JSONScanner) throws(JSONFault) {
    try scanner.beginObject()
    while let name = try scanner.nextMember() {
      switch name {
      case "node": node = try scanner.readUInt64()
      case "reason": reason = try scanner.readString()
      case "from_ms": from = try scanner.readUInt64()
      case "until_ms": until = try scanner.readUInt64()
      default: try scanner.skipValue()
      }
    }
  }
}

extension ServicesView.Node {
  fileprivate init(_ scanner: inout JSONScanner) throws(JSONFault) {
    try scanner.beginObject()
    while let name = try scanner.nextMember() {
      switch name {
      case "node": number = try scanner.readUInt64()
      case "drained": isDrained = try scanner.readBool()
      case "health":
        try scanner.beginArray()
        while try scanner.nextElement() {
          var (address, state, remark) = ("", "", "")
          try scanner.beginObject()
          while let name = try scanner.nextMember() {
            switch name {
            case "address": address = try scanner.readString()
            case "state": state = try scanner.readString()
            case "remark": remark = try scanner.readString()
            default: try scanner.skipValue()
            }
          }
          health.append((address, state, remark))
        }
      default: try scanner.skipValue()
      }
    }
  }
}
