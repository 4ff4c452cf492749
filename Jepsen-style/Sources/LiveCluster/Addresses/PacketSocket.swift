internal import Glibc

/// Opens packet(7) sockets in the lab.
enum PacketSocket {
  /// ETH_P_ALL.
  static let everyEtherType: UInt16 = 3

  /// Returns a raw socket on the namespace's eth0.
  static func open(in namespace: String, etherType: UInt16) throws(HarnessError) -> Int32 {
    let (descriptor, interface) = try NetworkNamespace(named: namespace).withThread {
      (
        socket(AF_PACKET, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), 0),
        if_nametoindex("eth0")
      )
    }
    // struct sockaddr_ll, which Glibc does not export: family, protocol, interface, and padding.
    let address = (UInt16(AF_PACKET), etherType.bigEndian, interface, UInt32(0), UInt64(0))
    let status = withUnsafeBytes(of: address) {
      bind(descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
    }
    guard status == 0 else {
      defer { close(descriptor) }
      throw TextFile.failure("open a packet socket in", namespace)
    }
    return descriptor
  }
}
