internal import BinaryCodec
public import RaftTypes

/// Where members listen that moved while there was no leader to tell: the file `addresses` of a
/// data directory, a line `ID PEER CLIENT` for each.
///
/// It says where to look, never who is there: connections prove that. It stays until the membership
/// says the same.
public struct MovedMembers: Hashable, Sendable {
  public let places: [MemberPlace]

  public init(_ places: [MemberPlace]) { self.places = places }

  /// Nil when there is no such file.
  public static func read(_ files: some FileSystem) throws(LogFault) -> MovedMembers? {
    let bytes: [UInt8]
    do throws(FileFault) {
      let file = try files.open(OnDiskFormat.addressFile)
      bytes = try file.read(min(try file.size(), Limits.addressFile), at: 0)
    } catch {
      if case .notFound = error { return nil }
      throw LogFault(error)
    }
    return MovedMembers(try parse(String(decoding: bytes, as: UTF8.self)))
  }

  private static func parse(_ text: String) throws(LogFault) -> [MemberPlace] {
    var places: [MemberPlace] = []
    for (number, line) in text.split(separator: "\n").enumerated() {
      let words = line.split(separator: " ")
      guard words.count == 3, let id = UInt64(words[0]), places.count < Membership.most,
        words[1].utf8.count <= Limits.address, words[2].utf8.count <= Limits.address
      else {
        throw .damaged(
          Damage(
            path: OnDiskFormat.addressFile, offset: 0,
            finding:
              "line \(number + 1) is invalid: expected ID PEER CLIENT, such as 1 10.0.0.1:7380 "
              + "10.0.0.1:7379",
            remedy: "rewrite the file with kvctl recover address, or remove it"))
      }
      places.append(
        MemberPlace(
          id: NodeID(id), peerAddress: String(words[1]), clientAddress: String(words[2])))
    }
    return places
  }

  /// Takes the place of what was there; durable when it returns.
  public func write(_ files: some FileSystem) throws(LogFault) {
    let text = places.map { "\($0.id.number) \($0.peerAddress) \($0.clientAddress)\n" }.joined()
    try files.replace(OnDiskFormat.addressFile, with: Array(text.utf8))
  }

  /// What it said stands in the membership now.
  public static func remove(_ files: some FileSystem) throws(LogFault) {
    do throws(FileFault) {
      try files.discard(OnDiskFormat.addressFile)
      try files.syncDirectory("")
    } catch {
      throw LogFault(error)
    }
  }
}
