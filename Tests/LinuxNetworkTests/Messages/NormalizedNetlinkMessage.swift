import TestTraits

@testable import LinuxNetwork

/// A netlink message rendered as text for comparison. Sequence numbers and the order of attributes,
/// which the kernel ignores, do not affect it.
struct NormalizedNetlinkMessage: Equatable, CustomStringConvertible {
  let description: String

  /// `headerLength` is the length of the family-specific header. `excluding` lists attributes to
  /// omit, each as a path of attribute types.
  init?(_ bytes: [UInt8], headerLength: Int, excluding: [[UInt16]] = []) {
    FuzzSeeds.record(bytes, for: "netlink")
    guard let reply = NetlinkReply.all(in: bytes)?.first else { return nil }
    let header = Array(reply.payload.prefix(headerLength))
    let attributes = Self.text(reply.payload.dropFirst(headerLength), [], excluding)
    description = "type \(reply.type) header \(header)\n\(attributes)"
  }

  private static func text(
    _ bytes: ArraySlice<UInt8>, _ path: [UInt16], _ excluding: [[UInt16]]
  ) -> String {
    var rest = bytes
    var lines: [(type: UInt16, text: String)] = []
    while let length = ByteOrder.host(rest, at: 0, as: UInt16.self).map({ Int($0) }),
      let type = ByteOrder.host(rest, at: 2, as: UInt16.self), length >= 4, length <= rest.count
    {
      let payload = rest.prefix(length).dropFirst(4)
      let attributePath = path + [type & 0x3fff]
      if !excluding.contains(attributePath) {
        let indent = String(repeating: "  ", count: path.count)
        let isNested = type & 0x8000 != 0
        let value = isNested ? "\n" + text(payload, attributePath, excluding) : " \(Array(payload))"
        lines.append((type & 0x3fff, "\(indent)\(type & 0x3fff)\(value)"))
      }
      rest = rest.dropFirst((length + 3) & ~3)
    }
    // The sort is stable because attributes of the same type form a list, whose order matters.
    let sorted = lines.enumerated().sorted {
      ($0.element.type, $0.offset) < ($1.element.type, $1.offset)
    }
    return sorted.map(\.element.text).joined(separator: "\n")
  }
}
