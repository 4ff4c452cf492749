package import BinaryCodec
internal import NIOCore

/// A stream's response data that is not yet in DATA frames.
package struct HTTP2SendQueue {
  package struct Segment {
    /// If positive, `bytes` is preceded by its length as a big-endian number of this many bytes.
    /// That saves copying a message just to frame it.
    var lengthBytes = 0
    let bytes: Bytes
    /// Called once the segment is written to the socket, unless the stream is reset before.
    let onSent: (() -> Void)?

    package var count: Int { lengthBytes + bytes.count }

    package init(lengthBytes: Int = 0, bytes: Bytes, onSent: (() -> Void)?) {
      (self.lengthBytes, self.bytes, self.onSent) = (lengthBytes, bytes, onSent)
    }
  }

  private var segments = CircularBuffer<Segment>(initialCapacity: 2)
  /// The bytes of the first segment that are already in DATA frames.
  private var offset = 0
  package private(set) var count = 0
  /// The headers that end the stream after the data.
  package var trailers: HTTP2Headers?
  /// Whether the data itself ends the stream.
  package var endsStream = false

  /// - Returns: Whether the queue was empty.
  package mutating func append(_ segment: Segment) -> Bool {
    segments.append(segment)
    count += segment.count
    return segments.count == 1
  }

  package mutating func move(_ length: Int, to output: inout HTTP2Session.Output) {
    count -= length
    var remaining = length
    while let segment = segments.first {
      let end = min(offset + remaining, segment.count)
      remaining -= end - offset
      while offset < min(end, segment.lengthBytes) {
        offset += 1
        let shift = 8 * (segment.lengthBytes - offset)
        output.bytes.writeInteger(UInt8(truncatingIfNeeded: segment.bytes.count >> shift))
      }
      if offset < end {
        let range = offset - segment.lengthBytes..<end - segment.lengthBytes
        segment.bytes.withUnsafeBytes {
          _ = output.bytes.writeBytes(UnsafeRawBufferPointer(rebasing: $0[range]))
        }
        offset = end
      }
      guard offset == segment.count else { return }
      offset = 0
      if let onSent = segments.removeFirst().onSent { output.callbacks.append(onSent) }
    }
  }
}
