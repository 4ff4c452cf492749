public import AddressDefinition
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
    try await defineServiceAddress(definition, ifVersion: nil, ifUnknown: ifUnknown)
  }

  /// Defines a service address if its `version` is unchanged, and otherwise fails with
  /// `compareFailed`. The version `"0"` stands for an undefined address, and nil for any version.
  public func defineServiceAddress(
    _ definition: ServiceAddressDefinition, ifVersion version: String?,
    ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) {
    var target = URLBuilder("/v1/addresses")
    if let version { target.add("if_version", bytes: Array(version.utf8)[...]) }
    try await send(
      HTTPRequest(.post, target.text, body: Array(definition.json().utf8)[...]),
      ifUnknown: ifUnknown)
  }

  /// Changes some settings of a service address, and returns the new definition.
  ///
  /// After a concurrent change, `edit` runs again on the current definition, which may already
  /// include its effect.
  /// - Parameters:
  ///   - addressOrName: an IP address, or an unambiguous service or balancer name.
  ///   - creating: whether to start from the defaults if the IP address is not defined.
  ///   - edit: changes the definition. If it changes nothing, nothing is written.
  @discardableResult
  public func updateServiceAddress(
    _ addressOrName: String, creating: Bool = false,
    _ edit: (inout ServiceAddressDefinition) throws -> Void
  ) async throws -> ServiceAddressDefinition {
    let deadline = ContinuousClock.now + configuration.deadline
    var sent: ServiceAddressDefinition?
    while true {
      let list = try await serviceAddresses()
      let entry = try list.editable(sent?.address ?? addressOrName, mayBeAbsent: creating)
      // A write that was sent again after a lost response conflicts with itself.
      if let sent, entry?.definition?.differences(to: sent) == [] { return sent }
      let old = entry?.definition ?? ServiceAddressDefinition(addressOrName)
      var new = old
      try edit(&new)
      let parse = ServiceAddressDefinition.ipAddress
      guard parse(new.address) == parse(old.address) else {
        throw ClientError.badRequest("\(old.address) cannot change its IP address: add a new one")
      }
      if entry != nil, (try? new.canonical()) != nil, old.differences(to: new).isEmpty {
        return new
      }
      do {
        let version = entry?.version ?? "\(ServiceAddress.absentVersion)"
        try await defineServiceAddress(new, ifVersion: version, ifUnknown: .sendAgain)
        return new
      } catch {
        guard error.code == .compareFailed, ContinuousClock.now < deadline else { throw error }
      }
      sent = new
      try await Task.sleep(for: .milliseconds(Int.random(in: Limits.conflictPauseMilliseconds)))
    }
  }

  /// Removes a service address, given as an IP address or an unambiguous name. It stays in the list
  /// until its holder has released it.
  public func removeServiceAddress(
    _ address: String, ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) {
    try await send(HTTPRequest(.delete, Self.path(address: address)), ifUnknown: ifUnknown)
  }

  /// Removes a service address, or returns false if it has changed since it was listed.
  package func removeServiceAddress(unchanged entry: ServiceAddressList.Address)
    async throws(ClientError) -> Bool
  {
    var target = URLBuilder("/v1/addresses", name: entry.address)
    target.add("if_version", bytes: Array((entry.version ?? "").utf8)[...])
    do { try await send(HTTPRequest(.delete, target.text), ifUnknown: .fail) } catch {
      guard error.code == .compareFailed else { throw error }
      return false
    }
    return true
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

  /// Pins a service address to its holder, which then keeps it without a quorum.
  ///
  /// The address does not fail over. The host has the pin once the address's `pin` is `pinned`.
  public func pinServiceAddress(_ address: String, ifUnknown: UnknownOutcomePolicy = .fail)
    async throws(ClientError)
  {
    try await send(HTTPRequest(.post, Self.path(address: address) + "/pin"), ifUnknown: ifUnknown)
  }

  /// Ends a pin as soon as the holder confirms it, without interrupting the service.
  /// - Parameter hostIsOff: the holder, to confirm in its place that its host is off. If the host
  ///   is in fact running, two hosts may serve the address.
  public func unpinServiceAddress(
    _ address: String, hostIsOff: NodeID? = nil, ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) {
    let request = HTTPRequest(post: Self.path(address: address) + "/unpin") {
      if let hostIsOff { $0.member("host_is_off", hostIsOff.number) }
    }
    try await send(request, ifUnknown: ifUnknown)
  }

  /// Pins a service address on the node at the client's only endpoint, which has no quorum.
  ///
  /// The other hosts must be off, and stay off until they can reach that node. Otherwise two hosts
  /// may serve the address. The node probes the address first, so allow a deadline of 30 seconds.
  public func forcePinServiceAddress(_ address: String) async throws(ClientError) {
    try await sendToOnlyNode(Self.path(address: address) + "/force-pin")
  }

  /// Makes the node at the client's only endpoint, which has no quorum, release a pinned address
  /// and stop its unit.
  public func forceUnpinServiceAddress(_ address: String) async throws(ClientError) {
    try await sendToOnlyNode(Self.path(address: address) + "/force-unpin")
  }

  /// Moves an address whose quorum is optional to the node at the client's only endpoint. This
  /// needs no leader.
  public func takeServiceAddress(_ address: String) async throws(ClientError) {
    try await sendToOnlyNode(Self.path(address: address) + "/take")
  }

  /// Makes the node at the client's only endpoint give up an address whose quorum is optional. It
  /// takes the address again only on request, or after another node has held it.
  public func releaseServiceAddress(_ address: String) async throws(ClientError) {
    try await sendToOnlyNode(Self.path(address: address) + "/release")
  }

  private func sendToOnlyNode(_ path: String) async throws(ClientError) {
    guard configuration.endpoints.count == 1 else {
      throw .badRequest("this request concerns one host: specify only that node's endpoint")
    }
    var request = HTTPRequest(.post, path)
    request.isSlow = true
    // Do not retry: the next attempt would wait for a quorum, for example to verify a password.
    request.isRejectionFinal = true
    try await send(request)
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

  /// Like `serviceAddressesDocument`, from the responding node's own state, which may be stale.
  package func localAddressesDocument() async throws(ClientError) -> (ServiceAddressList, [UInt8]) {
    try await read(HTTPRequest(.get, "/v1/status/addresses"), JSONReplyParser.serviceAddresses)
  }

  private static func path(address: String) -> String {
    URLBuilder("/v1/addresses", name: address).text
  }
}

extension ServiceAddressList {
  /// An address that is being removed counts as absent, so that an edit does not bring it back.
  fileprivate func editable(_ text: String, mayBeAbsent: Bool) throws(ClientError) -> Address? {
    let remaining = Self(addresses: addresses.filter { !$0.isBeingRemoved }, nodes: [])
    do { return try remaining.address(text) } catch {
      guard mayBeAbsent, ServiceAddressDefinition.ipAddress(text) != nil else { throw error }
      return nil
    }
  }
}
