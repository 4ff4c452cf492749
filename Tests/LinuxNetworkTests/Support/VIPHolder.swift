import LinuxNetwork
import NetworkTypes

/// Configures the VIP on a host, behind a fence that is initially closed.
final class VIPHolder {
  let fence: AddressFence
  let lease: AddressLease

  /// `seconds` is the kernel lifetime of the address.
  init(_ address: IPAddress, on host: LabHost, seconds: UInt32 = 60) throws {
    (fence, lease) = try host.withNamespace {
      let interface = try NetworkInterface.named("eth0")
      let fence = try AddressFence(for: address, on: interface)
      try fence.install()
      let lease = try AddressLease(address, on: interface)
      try lease.renew(seconds: seconds)
      return (fence, lease)
    }
  }
}
