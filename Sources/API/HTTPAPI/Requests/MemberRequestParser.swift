internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText
internal import NetworkTypes
internal import RaftTypes

/// Parses the body of `POST /v1/cluster/members`:
/// `{"id":4,"peer":"host:port","client":"host:port","disk":"d…","learner":false,"replace":2}`.
///
/// `disk` is the disk ID from the new node's `GET /v1/status`. `learner` and `replace` are
/// optional; unknown fields are rejected.
struct MemberRequestParser {
  private var id: UInt64?
  private var peer: String?
  private var client: String?
  private var disk: String?
  private var isLearner = false
  private var replaced: UInt64?

  static func read(_ body: Bytes) throws(ClientError) -> MembershipChange {
    try MemberRequestParser(body).change()
  }

  /// Parses the body of `POST /v1/cluster/members/{id}/address`, which has only `peer` and
  /// `client`.
  static func readEndpoints(
    _ body: Bytes, of member: NodeID
  ) throws(ClientError) -> MemberEndpoints {
    let reader = try MemberRequestParser(body)
    guard reader.id == nil, reader.disk == nil, reader.replaced == nil, !reader.isLearner else {
      throw .badRequest("the body must be {\"peer\":\"host:port\",\"client\":\"host:port\"}")
    }
    return MemberEndpoints(
      id: member, peerAddress: try reader.address("peer", reader.peer),
      clientAddress: try reader.address("client", reader.client))
  }

  private init(_ body: Bytes) throws(ClientError) {
    do throws(JSONError) {
      var scanner = JSONScanner(body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() { try readField(name, &scanner) }
      try scanner.finish()
    } catch {
      throw .badRequest("invalid member: \(error)")
    }
  }

  private mutating func readField(_ name: String, _ scanner: inout JSONScanner) throws(JSONError) {
    switch name {
    case "id": id = try scanner.readUInt64()
    case "peer": peer = try scanner.readString()
    case "client": client = try scanner.readString()
    case "disk": disk = try scanner.readString()
    case "learner": isLearner = try scanner.readBool()
    case "replace": replaced = try scanner.readNull() ? nil : scanner.readUInt64()
    default:
      throw .expected("id, peer, client, disk, learner or replace", at: scanner.offset)
    }
  }

  private func change() throws(ClientError) -> MembershipChange {
    guard let id, id > 0 else { throw .badRequest("id must be a positive integer") }
    guard let disk, let incarnation = DiskIncarnation(text: disk) else {
      throw .badRequest(
        "disk must be the disk ID from the new node's GET /v1/status, such as d1f2e")
    }
    let member = Member(
      id: NodeID(id), incarnation: incarnation, peerAddress: try address("peer", peer),
      clientAddress: try address("client", client))
    guard let replaced else { return isLearner ? .addLearner(member) : .add(member) }
    guard !isLearner else {
      throw .badRequest(
        "specify learner or replace, not both: the replacement for a voter is always a voter")
    }
    guard replaced != id else {
      throw .badRequest(
        "a member cannot replace itself; start the node with its new, empty disk, and the "
          + "leader admits it automatically"
      )
    }
    return .replace(NodeID(replaced), with: member)
  }

  /// Validates that `text` is a `host:port` or `[v6]:port` that other machines can connect to.
  private func address(_ name: String, _ text: String?) throws(ClientError) -> String {
    let text = text ?? ""
    let address: HostPort
    do throws(HostPort.ParseError) {
      address = try HostPort(parsing: text)
      guard address.fitsDNS else { throw .host }
    } catch {
      let hint = error == .host ? ", with an IPv6 address in brackets" : ""
      throw .badRequest("\(name) must be host:port\(hint)")
    }
    guard text.utf8.count <= Limits.memberAddressBytes else {
      throw .exceeds("the length of the address in \(name)", Limits.memberAddressBytes)
    }
    guard address.host != "0.0.0.0", address.host != "::" else {
      throw .badRequest(
        "\(name) must be an address that the other members can reach, not 0.0.0.0 or ::")
    }
    return text
  }
}
