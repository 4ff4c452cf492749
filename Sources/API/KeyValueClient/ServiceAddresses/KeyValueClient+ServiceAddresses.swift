public import ClientProtocol
internal import JSONText
public import RaftTypes

// Methods that change service addresses (floating IPs) return once the change is committed. The
// addresses move between nodes afterwards; call `serviceAddresses` to see the progress.
//
// `ifUnknown: .sendAgain` is safe only if nobody else changes the same address or member.
extension KeyValueClient {
  /// Every service address with its holder, and the health of each node.
  public func serviceAddresses() async throws(ClientError) -> ServiceAddressList {
    try await serviceAddressesDocument().0
  }

  /// Defines a service address, or replaces its whole definition.
  public func defineServiceAddress(
    _ definition: ServiceAddressDefinition, ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) {
    try await send(
      HTTPRequest(post: "/v1/addresses", definition.writeMembers), ifUnknown: ifUnknown)
  }

  /// Defines a service address from the fields of its definition, each value encoded as JSON.
  package func defineServiceAddress(members: [String: String]) async throws(ClientError) {
    let body = members.sorted(by: <).map { "\"\($0)\":\($1)" }.joined(separator: ",")
    try await send(
      HTTPRequest(.post, "/v1/addresses", body: Array("{\(body)}".utf8)[...]),
      ifUnknown: .sendAgain)
  }

  /// Removes a service address. It stays in the list until its holder has released it.
  public func removeServiceAddress(
    _ address: String, ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) {
    try await send(HTTPRequest(.delete, Self.path(address: address)), ifUnknown: ifUnknown)
  }

  /// Moves a service address (a floating IP) to `node`. The move happens as soon as that node is
  /// able to serve the address.
  public func moveServiceAddress(
    _ address: String, to node: NodeID, ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) {
    try await send(
      HTTPRequest(post: Self.path(address: address) + "/move") { $0.member("to", node.number) },
      ifUnknown: ifUnknown)
  }

  /// Moves leadership and service addresses off a member, and keeps them off until `undrainMember`.
  public func drainMember(_ id: NodeID, ifUnknown: UnknownOutcomePolicy = .fail)
    async throws(ClientError)
  {
    try await send(
      HTTPRequest(.post, "/v1/cluster/members/\(id.number)/drain"), ifUnknown: ifUnknown)
  }

  /// Reverses `drainMember`: the member may again become leader and be assigned service addresses.
  public func undrainMember(
    _ id: NodeID, ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) {
    try await send(
      HTTPRequest(.post, "/v1/cluster/members/\(id.number)/undrain"), ifUnknown: ifUnknown)
  }

  /// Returns the service addresses together with the raw JSON response.
  package func serviceAddressesDocument() async throws(ClientError) -> (ServiceAddressList, [UInt8])
  {
    try await read(HTTPRequest(.get, "/v1/addresses"), JSONReplyParser.serviceAddresses)
  }

  private static func path(address: String) -> String {
    RequestTarget("/v1/addresses", name: address).text
  }
}
