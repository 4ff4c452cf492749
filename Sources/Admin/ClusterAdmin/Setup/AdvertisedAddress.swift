package import AdminSupport
internal import Glibc
package import KeyValueClient
internal import NIOCore
internal import NIOPosix
internal import NetworkTypes

/// Finds and validates the address at which other hosts reach this machine.
package enum AdvertisedAddress {
  /// Returns the source address that the kernel selects for `endpoint`. No packet is sent.
  package static func toward(_ endpoint: Endpoint) async throws(CommandFailure) -> String {
    var cause = "it has no local address"
    do {
      let channel = try await DatagramBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .connect(host: endpoint.host, port: Int(endpoint.port)).get()
      defer { channel.close(promise: nil) }
      if let own = channel.localAddress?.ipAddress { return own }
    } catch {
      let code = (error as? IOError)?.errnoCode
      cause = code.map { String(cString: strerror($0)) } ?? "its name does not resolve"
    }
    throw CommandFailure("cannot reach \(endpoint.host): \(cause)")
  }

  /// The address at which a node listens by default, if others reach it at `advertised`.
  package static func own(behind advertised: String) async throws(CommandFailure) -> String {
    let problem: String
    do throws(CommandFailure) {
      let own = try await toward(Endpoint(host: advertised, port: 7380))
      guard IPAddress(own)?.isLoopback == true else { return own }
      problem = "\(advertised) is a loopback address"
    } catch {
      problem = error.message
    }
    throw CommandFailure(
      "\(problem); correct --advertise, or add --host", status: .usage)
  }

  /// The one of `hosts` that is this machine.
  package static func own(among hosts: [String]) throws(CommandFailure) -> String? {
    let own = hosts.filter { (try? check($0)) != nil }
    guard own.count <= 1 else {
      throw CommandFailure(
        "both \(own[0]) and \(own[1]) seem to be this machine; choose one with --host",
        status: .usage)
    }
    // Debian resolves a machine's own name to 127.0.1.1, which `check` explains.
    for host in hosts
    where own.isEmpty && SocketAddress(preferringLocal: host)?.ip?.isLoopback == true {
      try check(host)
    }
    return own.first
  }

  /// Throws unless a node can listen at `host` and be reached there by other machines.
  static func check(_ host: String) throws(CommandFailure) {
    func failure(_ problem: String) -> CommandFailure {
      CommandFailure("--host \(host) \(problem); nothing was changed", status: .usage)
    }
    guard let socketAddress = SocketAddress(preferringLocal: host), let address = socketAddress.ip
    else { throw failure("is neither an IP address nor a resolvable name") }
    let advice = "specify an address listed by `ip address`"
    guard !address.isUnspecified, !address.isMulticast else {
      throw failure("is a wildcard or multicast address: \(advice)")
    }
    guard !address.isLoopback || IPAddress(host) != nil || host == "localhost" else {
      throw failure(
        "resolves to \(address) here, which other machines cannot reach: \(advice), or correct "
          + "/etc/hosts")
    }
    guard PortOwner.bindError(socketAddress) != EADDRNOTAVAIL else {
      throw failure(
        "is not an address of this machine: \(advice). Behind NAT, pass it as --advertise. On a "
          + "machine that has moved, correct listen in node.yaml")
    }
  }
}
