internal import AddressDefinition
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText
internal import NetworkTypes
internal import RaftTypes

/// Routes that manage service addresses and drain nodes.
enum ServiceAddressRoutes {
  static let localList = Route(
    .get, "/v1/status/addresses",
    "lists service addresses as this node knows them; needs no leader, and may be stale",
    [.timeout], reporting: ServiceAddressOverview.self
  ) { _, server, completion in
    server.port.fetchLocalAddresses(completion)
  } render: { result, request, server, response throws(ClientError) in
    let overview = try result.get()
    // Redact for everyone but root: without a leader, a user's permissions may be outdated.
    let isRoot =
      request.credential == .rootCertificate
      || request.caller.map { server.services.authenticator?.isRoot($0) == true } ?? true
    response.json.write(isRoot ? overview : overview.redacted(readable: []), isStale: true)
  }

  static let all = [
    Route(
      .get, "/v1/addresses",
      """
      lists [service addresses](../guides/ADDRESSES.md), each with its `holder` and per-node \
      status
      """
    ) { request, limits throws(ClientError) in
      try request.serve(limits) {
        $0.addressOverview($1)
      } render: { overview, response in
        response.json.write(overview)
      }
    },
    localList,
    Route(
      .post, "/v1/addresses",
      """
      `{"address":"10.0.0.50","name":"web","policy":"spread"}` creates or updates a service \
      address
      """, [.ifVersion], for: .root
    ) { request, limits throws(ClientError) in
      let definition = try request.definition()
      let version = try request.parameters.number(.ifVersion)
      return try request.serve(limits, as: .serviceChanged) {
        $0.defineAddress(definition, ifVersion: version, request.writeOptions, $1)
      }
    },
    Route(.delete, "/v1/addresses/{address}", "releases and removes the address", [.ifVersion]) {
      request, limits throws(ClientError) in
      let name = try request.addressOrName()
      let version = try request.parameters.number(.ifVersion)
      if version == nil, let address = IPAddress(name) {
        return .write(.service(.remove(address)), .serviceChanged)
      }
      return try request.serve(limits, as: .serviceChanged) { context, completion in
        context.resolveAddress(name, completion) {
          context.removeAddress($0, ifVersion: version, request.writeOptions, completion)
        }
      }
    },
    Route(
      .post, "/v1/addresses/{address}/move",
      #"`{"to":2}` moves the address once that node can hold it"#, for: .root
    ) { request, limits throws(ClientError) in
      guard let node = try request.number("to"), node > 0 else {
        throw .badRequest(#"the body must be {"to":N}, where N is the ID of the target node"#)
      }
      let (name, target) = (try request.addressOrName(), NodeID(node))
      return try request.serve(limits, as: .serviceChanged) { context, completion in
        context.resolveAddress(name, completion) {
          context.changeAddresses(
            .move($0, to: target), naming: target, request.writeOptions, completion)
        }
      }
    },
    Route(
      .post, "/v1/cluster/members/{id}/drain",
      "moves leadership and addresses off the member until `undrain`", for: .root
    ) { request, limits throws(ClientError) in
      let node = try request.member()
      return try request.serve(limits, as: .serviceChanged) {
        $0.changeAddresses(.drain(node, true), naming: node, request.writeOptions, $1)
      }
    },
    Route(.post, "/v1/cluster/members/{id}/undrain", "returns a drained member to service") {
      request, _ throws(ClientError) in
      .write(.service(.drain(try request.member(), false)), .serviceChanged)
    },
  ]
}

extension Request {
  fileprivate func member() throws(ClientError) -> NodeID {
    guard let number = DecimalParser.read(key), number > 0 else {
      throw .badRequest("the path needs a member ID, such as /v1/cluster/members/2/drain")
    }
    return NodeID(number)
  }

  func addressOrName() throws(ClientError) -> String {
    let text = String(decoding: key, as: UTF8.self)
    guard IPAddress(text) != nil || ServiceAddress.isName(text) else {
      throw .badRequest("the path needs an IP address or a name, such as /v1/addresses/10.0.0.50")
    }
    return text
  }

  fileprivate func definition() throws(ClientError) -> ServiceAddressDefinition {
    do {
      let definition = try ServiceAddressDefinition(json: body)
      try ServiceAddressDefinition.forEachDuration(in: body) {
        bareDuration = bareDuration ?? BareDuration($0, DurationText($1))
      }
      return definition
    } catch {
      throw .badRequest(#"invalid body: \#(error); example: {"address":"10.0.0.50"}"#)
    }
  }
}

extension ReplyRenderer {
  static let serviceChanged = ReplyRenderer(.other) { reply, response throws(ClientError) in
    guard case .serviceChanged = try reply.result().outcome else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.member("done", true)
    response.json.endObject()
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ overview: ServiceAddressOverview, isStale: Bool = false) {
    beginObject()
    if isStale { member("stale", true) }
    name("addresses")
    beginArray()
    for status in overview.lines { write(status) }
    endArray()
    name("nodes")
    beginArray()
    for candidate in overview.candidates {
      beginObject()
      member("node", candidate.node.number)
      member("drained", candidate.isDrained)
      member("heard_ms_ago", orNull: candidate.reportAgeMilliseconds)
      name("health")
      beginArray()
      for (address, health) in candidate.health {
        beginObject()
        member("address", "\(address)")
        member("state", health.state.rawValue)
        member("remark", health.remark)
        if !health.output.isEmpty { member("output", health.output) }
        endObject()
      }
      endArray()
      endObject()
    }
    endArray()
    endObject()
  }

  private mutating func write(_ status: ServiceAddressOverview.AddressStatus) {
    let (entry, service) = (status.entry, status.entry.service)
    beginObject()
    member("address", "\(service.address)")
    member("name", service.name)
    member("policy", service.policy.rawValue)
    member("holder", orNull: entry.hold?.node.number)
    member("since_ms", orNull: entry.hold?.since.milliseconds)
    member("reason", orNull: entry.hold?.reason.rawValue)
    member(
      "moving", entry.isLeaving || entry.requestedHolder != nil || entry.hold?.isRevoked == true)
    if let pin = status.pin { member("pin", pin.rawValue) }
    if let roster = entry.roster {
      member("without_quorum", status.isWithoutQuorum)
      name("hosts")
      beginArray()
      for node in roster.nodes { value(node.number) }
      endArray()
    }
    member("may_fail", status.mayFail)
    write(status.condition)
    if let downtime = entry.hold?.downtime { member("downtime_ms", downtime.milliseconds) }
    name("nodes")
    beginArray()
    for node in service.nodes { value(node.number) }
    endArray()
    member("interface", orNull: service.interface)
    member("check", orNull: service.check?.probe.description)
    member("hook", orNull: service.hook)
    member("apart", orNull: service.apart)
    member("failback_ms", orNull: service.failback?.milliseconds)
    name("definition")
    value(document: ServiceAddressDefinition(service).json().utf8)
    // A string, because JavaScript would round the number.
    member("version", "\(entry.isLeaving ? ServiceAddress.absentVersion : service.version)")
    member("removing", entry.isLeaving)
    name("balancers")
    writeBalancers(of: status)
    name("history")
    beginArray()
    for past in entry.past {
      beginObject()
      member("node", past.node.number)
      member("reason", past.reason.rawValue)
      member("from_ms", past.from.milliseconds)
      member("until_ms", past.until.milliseconds)
      if let downtime = past.downtime { member("downtime_ms", downtime.milliseconds) }
      endObject()
    }
    endArray()
    endObject()
  }

  private mutating func write(_ condition: ServiceAddressCondition) {
    name("condition")
    beginObject()
    member("state", condition.state.rawValue)
    member("problem", condition.problem)
    name("standbys")
    beginArray()
    for node in condition.standbys { value(node.number) }
    endArray()
    endObject()
  }

  private mutating func member(_ name: StaticString, orNull text: String?) {
    self.name(name)
    if let text { value(text) } else { null() }
  }
}
