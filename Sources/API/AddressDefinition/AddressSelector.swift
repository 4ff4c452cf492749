package import ClientProtocol
internal import NetworkTypes

/// Finds the service address that an IP address or a name refers to.
package enum AddressSelector {
  /// An IP address takes precedence over a service's name, and that over a balancer's name.
  package static func index(of text: String, in all: [ServiceAddressDefinition])
    throws(ClientError) -> Int
  {
    let address = ServiceAddressDefinition.ipAddress(text)?.description
    var found = all.indices.filter {
      address == nil ? all[$0].name == text : all[$0].address == address
    }
    if found.isEmpty, address == nil {
      found = all.indices.filter { all[$0].balancers.contains { $0.name == text } }
    }
    guard let index = found.first else { throw notFound(text) }
    guard found.count == 1 else {
      let addresses = found.map { all[$0].address }.joined(separator: ", ")
      throw .badRequest("the name \(text) is ambiguous: use one of its addresses, \(addresses)")
    }
    return index
  }

  private static func notFound(_ text: String) -> ClientError {
    ClientError(
      .notFound, "no such service address: \(excerpt(text)); see `kvctl address ls`",
      outcome: .notApplied, retryable: false)
  }
}
