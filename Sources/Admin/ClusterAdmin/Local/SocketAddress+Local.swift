internal import Glibc
internal import NIOCore
internal import NameResolution
internal import NetworkTypes

extension SocketAddress {
  /// An address of `host` that this machine has, or else any. Nil if the name does not resolve.
  /// Blocks during the lookup.
  init?(preferringLocal host: String, port: UInt16 = 0) {
    let all = NameResolver.shared.blockingAddresses(of: host, port: Int(port))
    let isLocal = { (address: Self) in
      ![EADDRNOTAVAIL, EAFNOSUPPORT].contains(PortOwner.bindError(address))
    }
    guard let found = all.count > 1 ? all.first(where: isLocal) ?? all.first : all.first else {
      return nil
    }
    self = found
  }

  var ip: IPAddress? { ipAddress.flatMap { IPAddress($0) } }
}
