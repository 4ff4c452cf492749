/// The kernel did not confirm that an address was released. The process must exit without telling
/// kvnode, and rely on the kernel to expire the address and close its fence.
package struct AddressReleaseError: Error, CustomStringConvertible {
  let reason: HostNetworkError

  package var description: String { "cannot release an address: \(reason)" }
}
