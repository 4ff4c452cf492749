/// Splits a peer byte stream into frames using only the length field
/// (docs/internals/WIRE-FORMAT.md), so that the proxy does not depend on the codec under test.
struct FrameSplitter {
  static let headerSize = 16
  static let raftKind: UInt8 = 3

  /// One complete frame, or bytes that could not be parsed as a frame.
  struct Chunk: Equatable {
    let bytes: [UInt8]
    /// The frame type, or nil for unparsed bytes.
    let kind: UInt8?
  }

  private var pending: [UInt8] = []

  /// Appends `bytes` and returns the frames that are now complete.
  mutating func feed(_ bytes: some Collection<UInt8>) -> [Chunk] {
    pending += bytes
    var chunks: [Chunk] = []
    var start = 0
    while pending.count - start >= Self.headerSize {
      let length = Self.length(pending[start...])
      guard length <= Limits.frameBytes else {
        chunks.append(Chunk(bytes: Array(pending[start...]), kind: nil))
        start = pending.count
        break
      }
      let end = start + Self.headerSize + length
      guard pending.count >= end else { break }
      chunks.append(Chunk(bytes: Array(pending[start..<end]), kind: pending[start + 5]))
      start = end
    }
    pending.removeFirst(start)
    return chunks
  }

  /// Returns the incomplete frame left at the end of the stream.
  mutating func takePending() -> [UInt8] {
    defer { pending = [] }
    return pending
  }

  private static func length(_ header: ArraySlice<UInt8>) -> Int {
    header.prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
  }

  /// Returns the sender's node ID from a hello frame. In the frame body, the node ID comes after a
  /// 64-bit magic number, three one-byte fields and the optional cluster ID.
  static func dialer(_ hello: Chunk) -> UInt64? {
    let body = hello.bytes.dropFirst(headerSize)
    guard hello.kind == 1, body.count >= 12 else { return nil }
    let hasCluster = body[body.startIndex + 11] == 1
    let node = body.dropFirst(12 + (hasCluster ? 16 : 0)).prefix(8)
    guard node.count == 8 else { return nil }
    return node.reversed().reduce(0) { $0 << 8 | UInt64($1) }
  }
}
