package import AdminSupport
package import KeyValueClient
internal import NetworkTypes

/// The balancers of one address that a command's argument refers to.
package struct BalancerSelection {
  package typealias Balancer = ServiceAddressDefinition.Balancer

  package let definition: ServiceAddressDefinition
  package var balancers: [Balancer]

  /// Finds balancers by name, or else by service name, `IP`, `IP:PORT` or `IP:PORT/PROTOCOL`.
  /// - Parameter text: nil selects all.
  package static func find(_ text: String?, in all: [ServiceAddressDefinition])
    throws(CommandFailure) -> [Self]
  {
    func select(_ matches: (ServiceAddressDefinition, Balancer) -> Bool) -> [Self] {
      all.map { definition in
        Self(
          definition: definition, balancers: definition.balancers.filter { matches(definition, $0) }
        )
      }.filter { !$0.balancers.isEmpty }
    }
    guard let text else { return select { _, _ in true } }
    let address = ServiceAddressDefinition.ipAddress(text)?.description
    let named = select { address == nil && $0.name(of: $1) == text }
    guard named.isEmpty else { return named }
    let (endpoint, suffix) = (HostPort(text.prefix { $0 != "/" }), text.drop { $0 != "/" })
    let host = endpoint.flatMap { IPAddress($0.host) }?.description
    let found = select { definition, balancer in
      if definition.name == text || definition.address == address { return true }
      return definition.address == host && balancer.port == endpoint?.port
        && definition.endpoint(of: balancer).hasSuffix(suffix)
    }
    guard !found.isEmpty else { throw notFound(text) }
    return found
  }

  package static func requireOne(in found: [Self], for text: String) throws(CommandFailure) {
    let choices = found.flatMap { $0.balancers.map($0.definition.endpoint(of:)) }
    guard choices.count > 1 else { return }
    throw CommandFailure(
      "\(text) is ambiguous: specify one of \(choices.joined(separator: ", "))", status: .usage)
  }

  /// Edits the selected balancers in a definition that may have changed since the selection.
  package func edit(
    in current: inout ServiceAddressDefinition, _ change: (inout Balancer) throws -> Void
  ) throws {
    for balancer in balancers {
      guard let index = current.balancers.firstIndex(where: { $0.listener == balancer.listener })
      else { throw Self.notFound(definition.endpoint(of: balancer)) }
      try change(&current.balancers[index])
    }
  }

  package static func notFound(_ text: String) -> CommandFailure {
    CommandFailure("balancer \(text) not found; see kvctl balancer ls", status: .negative)
  }
}
