internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import NetworkTypes

/// Parses an address on the command line. Malformed text is a usage error, whereas an IP address
/// that cannot be used makes the definition invalid.
enum AddressArgument {
  /// The standard spelling of an address to define, without a prefix length.
  static func new(_ text: String) throws -> String {
    guard ipAddress(text) != nil else { throw malformed(text) }
    return try ServiceAddressDefinition(text).canonical().address
  }

  /// Finds a defined address by IP address or name.
  static func existing(_ text: String, in client: KeyValueClient) async throws
    -> ServiceAddressList.Address
  {
    let address = ipAddress(text)
    guard address != nil || ServiceAddress.isName(text) else { throw malformed(text) }
    let list = try await client.serviceAddresses()
    do { return try list.address(address ?? text) } catch {
      let isMistyped = address == nil && !text.contains(where: \.isLetter)
      if isMistyped, error.code == .notFound { throw malformed(text) }
      throw error
    }
  }

  private static func ipAddress(_ text: String) -> String? {
    IPAddress(String(text.prefix { $0 != "/" }))?.description
  }

  private static func malformed(_ text: String) -> CommandFailure {
    CommandFailure("'\(text)' is not an IP address", status: .usage)
  }
}
