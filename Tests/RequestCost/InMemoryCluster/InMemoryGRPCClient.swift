import NIOCore
import NIOEmbedded

/// One HTTP/2 connection to the etcd API. It frames requests by hand, and only counts the frames of
/// responses, so that a client library's instructions are not part of the count.
final class InMemoryGRPCClient {
  private enum FrameType: UInt8 {
    case data = 0
    case headers = 1
    case settings = 4
    case windowUpdate = 8
  }

  private static let (endStream, endHeaders): (UInt8, UInt8) = (1, 4)
  private static let largestWindow = UInt32(Int32.max)

  private let channel: EmbeddedChannel
  private var nextStream: UInt32 = 1

  init(_ channel: EmbeddedChannel) {
    self.channel = channel
    var preface = ByteBuffer(string: "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
    var (settings, increment) = (ByteBuffer(), ByteBuffer())
    // SETTINGS_INITIAL_WINDOW_SIZE, so that the client never has to open a window.
    settings.writeMultipleIntegers(UInt16(4), Self.largestWindow)
    increment.writeInteger(Self.largestWindow - 65_535)
    Self.write(.settings, 0, on: 0, settings, to: &preface)
    Self.write(.windowUpdate, 0, on: 0, increment, to: &preface)
    send(preface)
  }

  /// A length-delimited protobuf field.
  static func field(_ number: UInt8, _ content: [UInt8]) -> [UInt8] {
    var (prefix, length) = ([number << 3 | 2], content.count)
    while length > 127 {
      prefix.append(UInt8(truncatingIfNeeded: length) | 128)
      length >>= 7
    }
    return prefix + [UInt8(length)] + content
  }

  /// The frames of a call on the next stream. Calls must be sent in the order of their creation.
  func makeCall(_ path: String, _ message: [UInt8], isUnary: Bool = true) -> ByteBuffer {
    defer { nextStream += 2 }
    var (frames, headers, body) = (ByteBuffer(), ByteBuffer(), ByteBuffer())
    let fields = [
      (":method", "POST"), (":scheme", "http"), (":path", path), (":authority", "127.0.0.1"),
      ("content-type", "application/grpc"),
    ]
    // Literal fields without indexing (RFC 7541, section 6.2.2).
    for (name, value) in fields {
      headers.writeBytes([0, UInt8(name.utf8.count)] + name.utf8)
      headers.writeBytes([UInt8(value.utf8.count)] + value.utf8)
    }
    body.writeMultipleIntegers(UInt8(0), UInt32(message.count))
    body.writeBytes(message)
    Self.write(.headers, Self.endHeaders, on: nextStream, headers, to: &frames)
    Self.write(.data, isUnary ? Self.endStream : 0, on: nextStream, body, to: &frames)
    return frames
  }

  func send(_ frames: ByteBuffer) {
    channel.pipeline.fireChannelRead(frames)
    channel.pipeline.fireChannelReadComplete()
  }

  /// Discards what the server has sent, and returns the number of its DATA frames and their bytes.
  func takeData() throws -> (frames: Int, bytes: Int) {
    var (frames, bytes) = (0, 0)
    while var output = try channel.readOutbound(as: ByteBuffer.self) {
      while let start: UInt32 = output.readInteger() {
        let length = Int(start >> 8)
        if UInt8(truncatingIfNeeded: start) == FrameType.data.rawValue {
          (frames, bytes) = (frames + 1, bytes + length)
        }
        output.moveReaderIndex(forwardBy: 5 + length)
      }
    }
    return (frames, bytes)
  }

  private static func write(
    _ type: FrameType, _ flags: UInt8, on stream: UInt32, _ payload: ByteBuffer,
    to buffer: inout ByteBuffer
  ) {
    let start = UInt32(payload.readableBytes) << 8 | UInt32(type.rawValue)
    buffer.writeMultipleIntegers(start, flags, stream)
    buffer.writeImmutableBuffer(payload)
  }
}
