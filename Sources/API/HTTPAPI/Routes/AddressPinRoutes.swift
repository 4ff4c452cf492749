internal import ClientProtocol
internal import ClientServices
internal import JSONText
internal import NetworkTypes
internal import RaftTypes

/// Routes that keep a service address on a host without a quorum.
enum AddressPinRoutes {
  static let all = [pin, unpin, forcePin, forceUnpin, take, release]

  private static let pin = Route(
    .post, "/v1/addresses/{address}/pin",
    "[pins](../guides/ADDRESSES.md#pins) the address; wait for `pin` to be `pinned`", for: .root
  ) { request, limits throws(ClientError) in try commit(.pin, request, limits) }

  private static let unpin = Route(
    .post, "/v1/addresses/{address}/unpin",
    #"ends the pin; `{"host_is_off":2}` replaces that holder's confirmation"#, for: .root
  ) { request, limits throws(ClientError) in
    guard let node = try request.number("host_is_off") else {
      return try commit(.unpin, request, limits)
    }
    guard node > 0 else { throw .badRequest("host_is_off must be the holder's node ID") }
    return try commit(.hostIsOff(NodeID(node)), request, limits)
  }

  static let forcePin = Route(
    .post, "/v1/addresses/{address}/force-pin",
    "pins it on this node without a quorum; all other hosts must be off", for: .root
  ) { request, limits throws(ClientError) in try onHost(request, limits) { .forcePin($0, true) } }

  static let forceUnpin = Route(
    .post, "/v1/addresses/{address}/force-unpin",
    "releases this node's pinned address without a quorum", for: .root
  ) { request, limits throws(ClientError) in try onHost(request, limits) { .forcePin($0, false) } }

  static let take = Route(
    .post, "/v1/addresses/{address}/take",
    "moves an address whose `quorum` is `optional` to this node; needs no leader", for: .root
  ) { request, limits throws(ClientError) in try onHost(request, limits) { .take($0, true) } }

  static let release = Route(
    .post, "/v1/addresses/{address}/release",
    "makes this node give such an address up; needs no leader", for: .root
  ) { request, limits throws(ClientError) in try onHost(request, limits) { .take($0, false) } }

  private static func commit(_ change: AddressPinChange, _ request: Request, _ limits: Limits)
    throws(ClientError) -> Route.Action
  {
    let name = try request.addressOrName()
    return try request.serve(limits, as: .serviceChanged) { context, completion in
      context.resolveAddress(name, completion) {
        context.write(.service(.pin($0, change)), request.writeOptions, completion)
      }
    }
  }

  private static func onHost(
    _ request: Request, _ limits: Limits, _ change: (String) -> ServiceAddressRequest
  ) throws(ClientError) -> Route.Action {
    let change = change(try request.addressOrName())
    return try request.serve(limits) {
      $0.changeHost(change, $1)
    } render: { _, response in
      response.json.beginObject()
      response.json.member("done", true)
      response.json.endObject()
    }
  }
}
