internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// An opaque pagination cursor. The next page reads the same revision, starting after the last key.
/// The range is counted only for the first page, and the cursor carries that count.
struct PageCursor: Equatable {
  let revision: Revision
  let count: UInt64
  let lastKey: Bytes

  private static let version: UInt8 = 2
  private static let headBytes = 17

  /// The cursor in unpadded URL-safe Base64 (RFC 4648, section 5), which needs no percent-encoding.
  var text: [UInt8] {
    var writer = ByteWriter(capacity: Self.headBytes + lastKey.count)
    writer.write(Self.version)
    writer.write(revision.number)
    writer.write(count)
    writer.write(raw: lastKey)
    var text: [UInt8] = []
    for character in Base64.encoded(writer.bytes[...]) {
      switch character {
      case UInt8(ascii: "+"): text.append(UInt8(ascii: "-"))
      case UInt8(ascii: "/"): text.append(UInt8(ascii: "_"))
      case UInt8(ascii: "="): break
      default: text.append(character)
      }
    }
    return text
  }

  init(revision: Revision, count: UInt64, lastKey: Bytes) {
    self.revision = revision
    self.count = count
    self.lastKey = lastKey
  }

  init(text: Bytes) throws(ClientError) {
    var padded = text.map { character -> UInt8 in
      switch character {
      case UInt8(ascii: "-"): UInt8(ascii: "+")
      case UInt8(ascii: "_"): UInt8(ascii: "/")
      default: character
      }
    }
    while padded.count % 4 != 0 { padded.append(UInt8(ascii: "=")) }
    guard let bytes = Base64.decode(padded[...]), bytes.count > Self.headBytes,
      bytes[0] == Self.version
    else {
      throw .badRequest("invalid cursor; pass the one from the previous page unchanged")
    }
    revision = Revision(Self.number(bytes[1..<9]))
    count = Self.number(bytes[9..<17])
    lastKey = bytes[Self.headBytes...]
  }

  private static func number(_ bytes: Bytes) -> UInt64 {
    bytes.reversed().reduce(0) { $0 << 8 | UInt64($1) }
  }
}
