package import AddressDefinition
package import ClientProtocol
internal import Determinism
package import NetworkTypes
package import RaftTypes

// Changes to service addresses that take more than one step.
extension RequestContext {
  /// Applies an operation after checking that `member` exists. The state machine has no member list
  /// and would accept a mistyped ID.
  package func changeAddresses(
    _ operation: ServiceAddressOperation, naming member: NodeID, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    submitStep(.membership, completion) { reply throws(ClientError) in
      guard case .membership(let view) = reply else { throw .unexpectedReply }
      guard view.membership.members[member] != nil else {
        throw .badRequest("node \(member.number) is not a member: see `kvctl member ls`")
      }
      self.write(.service(operation), options, completion)
    }
  }

  /// Passes the address that an IP address or an unambiguous name refers to on to `next`.
  package func resolveAddress(
    _ text: String, _ completion: @escaping Completion<CommandResult>,
    next: @escaping (IPAddress) -> Void
  ) {
    if let address = IPAddress(text) { return next(address) }
    submitStep(.services(.overview), completion) { reply throws(ClientError) in
      guard case .services(.overview(let overview)) = reply else { throw .unexpectedReply }
      let all = overview.lines.map(\.entry.service)
      let index = try AddressSelector.index(of: text, in: all.map { ServiceAddressDefinition($0) })
      next(all[index].address)
    }
  }

  /// Pins, takes or releases an address on this node, without a quorum.
  package func changeHost(
    _ request: ServiceAddressRequest, _ completion: @escaping Completion<IPAddress>
  ) {
    submit(.services(request), as: caller) { reply in
      guard case .services(.forced(let address)) = reply.body else {
        return completion(.failure(reply.body.failure))
      }
      completion(.success(address))
    }
  }

  package func removeAddress(
    _ address: IPAddress, ifVersion version: UInt64?, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    let operation: ServiceAddressOperation =
      version.map { .removeVersion(address, $0) } ?? .remove(address)
    write(.service(operation), options, completion)
  }

  /// Defines a service address, after checking it against the members.
  package func defineAddress(
    _ definition: ServiceAddressDefinition, ifVersion version: UInt64?, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    let service: ServiceAddress
    do { service = try definition.stored() } catch {
      return completion(.failure(.badRequest(definition.describe(error))))
    }
    submitStep(.clusterStatus, completion) { reply throws(ClientError) in
      guard case .status(let status) = reply else { throw .unexpectedReply }
      do throws(DefinitionError) { try status.validate(service) } catch {
        throw .badRequest(definition.describe(error))
      }
      self.write(.service(.redefine(service, ifVersion: version)), options, completion)
    }
  }
}

extension ServiceAddressDefinition {
  fileprivate func describe(_ error: ValidationError) -> String {
    guard let index = error.balancer, balancers.count > 1 else { return error.message }
    return "balancer on \(balancers[index].listener): \(error.message)"
  }
}
