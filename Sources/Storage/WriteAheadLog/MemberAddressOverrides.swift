internal import BinaryCodec
package import RaftTypes

/// Address overrides for members that moved while the cluster had no leader. Stored in the data
/// directory's `addresses` file, one `ID PEER CLIENT` line per member.
///
/// The file only provides addresses; peer identity is still verified on connection. It is kept
/// until the replicated membership has the same addresses.
package struct MemberAddressOverrides: Hashable, Sendable {
  package let places: [MemberEndpoints]

  package init(_ endpoints: [MemberEndpoints]) { self.places = endpoints }

  /// Reads the address overrides, or returns nil if the data directory has no `addresses` file.
  package static func read(_ files: some FileSystem) throws(LogError) -> MemberAddressOverrides? {
    let bytes: [UInt8]
    do throws(FileSystemError) {
      let file = try files.open(OnDiskFormat.addressFile)
      bytes = try file.read(min(try file.size(), Limits.addressFile), at: 0)
    } catch {
      if case .notFound = error { return nil }
      throw LogError(error)
    }
    return MemberAddressOverrides(try parse(String(decoding: bytes, as: UTF8.self)))
  }

  private static func parse(_ text: String) throws(LogError) -> [MemberEndpoints] {
    var endpoints: [MemberEndpoints] = []
    for (number, line) in text.split(separator: "\n").enumerated() {
      let fields = line.split(separator: " ")
      guard fields.count == 3, let id = UInt64(fields[0]), endpoints.count < Membership.maxMembers,
        fields[1].utf8.count <= Limits.address, fields[2].utf8.count <= Limits.address
      else {
        throw .damaged(
          CorruptionReport(
            path: OnDiskFormat.addressFile, offset: 0,
            finding:
              "line \(number + 1) is invalid: expected ID PEER CLIENT, such as 1 10.0.0.1:7380 "
              + "10.0.0.1:7379",
            remedy: "rewrite the file with kvctl recover address, or remove it"))
      }
      endpoints.append(
        MemberEndpoints(
          id: NodeID(id), peerAddress: String(fields[1]), clientAddress: String(fields[2])))
    }
    return endpoints
  }

  /// Durably replaces the file.
  package func write(_ files: some FileSystem) throws(LogError) {
    let text = places.map { "\($0.id.number) \($0.peerAddress) \($0.clientAddress)\n" }.joined()
    try files.replace(OnDiskFormat.addressFile, with: Array(text.utf8))
  }

  /// Removes the file. Call once the replicated membership has the new addresses.
  package static func remove(_ files: some FileSystem) throws(LogError) {
    do throws(FileSystemError) {
      try files.removeIfExists(OnDiskFormat.addressFile)
      try files.syncDirectory("")
    } catch {
      throw LogError(error)
    }
  }
}
