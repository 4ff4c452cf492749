import BinaryCodec
import ClientProtocol
import JSONText
import NIOCore
import NIOEmbedded

@testable import Certificates
@testable import EtcdAPI
@testable import HTTPAPI
@testable import ServedStore

extension FuzzTarget {
  /// Requests are framed the same way however the bytes arrive, and a closed connection leaves
  /// nothing behind in the server.
  static func http(_ input: [UInt8]) {
    precondition(requests(in: [input[...]]) == requests(in: chunks(of: input)))
    let loop = EmbeddedEventLoop()
    let server = HTTPServer(on: loop, port: InMemoryNode { _ in .delivered })
    let (listener, channel) = (Listener(), EmbeddedChannel(loop: loop))
    server.listeners.append(listener)
    do {
      try server.adopt(channel, by: listener)
      channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
    } catch {
      preconditionFailure("\(error)")
    }
    channel.pipeline.fireChannelRead(ByteBuffer(bytes: input))
    channel.pipeline.fireChannelReadComplete()
    loop.run()
    channel.close(promise: nil)
    _ = server.stop()
    loop.advanceTime(by: .seconds(1))
    precondition(server.metrics.bufferedBytes == 0 && server.metrics.inFlight == 0)
    _ = try? channel.finish(acceptAlreadyClosed: true)
  }

  /// The target and body of each request that is complete before the first error.
  private static func requests(in chunks: [Bytes]) -> [[UInt8]] {
    var (decoder, buffer) = (RequestDecoder(HTTPAPI.Limits()), ByteBuffer())
    var (complete, current) = ([[UInt8]](), [UInt8]())
    do throws(FramingError) {
      for chunk in chunks {
        buffer.writeBytes(chunk)
        while let event = try decoder.next(&buffer) {
          switch event {
          case .head(let head): current = Array(head.target) + [0]
          case .part(let part): current += part.readableBytesView
          case .end: complete.append(current)
          }
        }
      }
    } catch {}
    return complete
  }

  /// A document that can be read value by value can also be skipped.
  static func json(_ input: [UInt8]) {
    var (reading, skipping) = (JSONScanner(input), JSONScanner(input))
    let skipped = try? skipping.skipValue()
    if (try? read(&reading)) != nil {
      precondition(skipped != nil && skipping.offset == reading.offset)
    }
    var transaction = TransactionJSONParser(input[...], HTTPAPI.Limits())
    _ = try? transaction.read()
  }

  private static func read(_ scanner: inout JSONScanner) throws(JSONError) {
    var (first, second) = (scanner, scanner)
    switch try scanner.peek() {
    case .object:
      try scanner.beginObject()
      while try scanner.nextMember() != nil { try read(&scanner) }
    case .array:
      try scanner.beginArray()
      while try scanner.nextElement() { try read(&scanner) }
    case .string:
      _ = (try? first.readBase64(), try? second.readBytes(), try scanner.readString())
    case .number: _ = (try? first.readUInt64(), try? second.readInt(), try scanner.readDouble())
    case .flag: _ = try scanner.readBool()
    case .null: _ = try scanner.readNull()
    }
  }

  static func protobuf(_ input: [UInt8]) {
    let message = input[...]
    _ = try? RangeRequest(message).span.range()
    _ = try? DeleteRangeRequest(message).span.range()
    _ = try? WatchCreateRequest(message).query(progress: 1)
    _ = (try? AuthRequest(message).permission(), try? AuthRequest(message).range())
    _ = (try? PutRequest(message), try? TxnRequest(message), try? CompactionRequest(message))
    _ = (
      try? WatchRequest(message), try? IntegerPairRequest(message), try? CampaignRequest(message)
    )
    _ = try? ProclaimOrResignRequest(message).leader?.isUnchanged
  }

  /// A stream has the same messages however its bytes arrive, and none exceeds the limit.
  static func grpc(_ input: [UInt8]) {
    precondition(messages(in: [input[...]]) == messages(in: chunks(of: input)))
    var head = GRPCRequestHead()
    for name in [":path", "grpc-timeout", "grpc-encoding", "content-type", "token"] {
      Array(name.utf8).withUnsafeBytes { name in
        input.withUnsafeBytes { head.add(name: name, value: $0) }
      }
    }
    _ = (try? head.method(), try? head.timeout())
  }

  private static func messages(in chunks: [Bytes]) -> [Bytes] {
    var (decoder, messages) = (GRPCMessageDecoder(), [Bytes]())
    (decoder.isCompressed, decoder.limit) = (true, 2048)
    do throws(GRPCStatus) {
      for chunk in chunks {
        decoder.add(chunk)
        while let message = try decoder.next() { messages.append(message) }
      }
    } catch {}
    precondition(messages.allSatisfy { $0.count <= decoder.limit })
    return messages
  }

  static func token(_ input: [UInt8]) {
    let text = String(decoding: input, as: UTF8.self)
    _ = JoinToken.secret(text)
    guard let token = JoinToken(text) else { return }
    precondition(JoinToken(token.text) == token)
    precondition(JoinToken.secret(token.secretText) == token.secret)
  }
}
