package import NetworkTypes

extension HostPort {
  /// Parses an address in a node's configuration, where IPv6 needs no brackets.
  package init?(setting text: String) {
    guard let address = HostPort(text, allowing: [.unbracketedIPv6, .anyCharacters]),
      address.fitsDNS
    else { return nil }
    self = address
  }
}
