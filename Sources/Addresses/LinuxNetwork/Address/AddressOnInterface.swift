package import NetworkTypes

/// An address and the index of its interface.
package struct AddressOnInterface: Hashable, Sendable {
  let address: IPAddress
  let interface: Int32

  package init(_ address: IPAddress, on interface: Int32) {
    (self.address, self.interface) = (address, interface)
  }
}
