import BinaryCodec
import JSONText
import NIOEmbedded

@testable import EtcdAPI

/// Calls the API through the JSON gateway, which has the same calls as gRPC but is easier to read.
/// Keys and values written as `<text>` are sent as Base64.
struct JSONGatewayClient {
  let port = SingleNodePort()
  let server: EtcdServer

  init() { server = EtcdServer(on: EmbeddedEventLoop(), port: port) }

  /// - Returns: the response without cluster ID, member ID and term; for an error, its HTTP status
  ///   and message.
  func post(_ path: String, _ body: String) -> String {
    guard let call = server.startGatewayCall(path, Self.encoded(body)) else {
      return "no such place"
    }
    var response = "nothing"
    call.next { chunk in
      switch chunk {
      case .complete(200, let bytes): response = Self.normalized(bytes)
      case .complete(let status, let bytes): response = "\(status) " + Self.errorMessage(bytes)
      case .line(let bytes), .end(let bytes): response = Self.normalized(bytes)
      }
    }
    return response
  }

  func watch(_ requests: String) -> WatchStream {
    let stream = WatchStream(server.startGatewayCall("/watch", Self.encoded(requests)))
    stream.read()
    return stream
  }

  /// Collects the lines of a watch response.
  final class WatchStream {
    private let call: JSONGatewayCall?
    private(set) var lines: [String] = []

    init(_ call: JSONGatewayCall?) { self.call = call }

    func read() {
      call?.next { chunk in
        guard case .line(let bytes) = chunk else { return }
        self.lines.append(JSONGatewayClient.normalized(bytes))
        self.read()
      }
    }
  }

  static func encoded(_ text: String) -> Bytes {
    var result = ""
    var rest = text[...]
    while let open = rest.firstIndex(of: "<"), let close = rest[open...].firstIndex(of: ">") {
      let data = Array(rest[rest.index(after: open)..<close].utf8)
      result += rest[..<open] + "\"" + String(decoding: Base64.encoded(data[...]), as: UTF8.self)
      result += "\""
      rest = rest[rest.index(after: close)...]
    }
    return Array((result + rest).utf8)[...]
  }

  private static func errorMessage(_ bytes: Bytes) -> String {
    var json = JSONScanner(bytes)
    guard (try? json.beginObject()) != nil else { return "?" }
    while let name = try? json.nextMember() {
      if name == "message" { return (try? json.readString()) ?? "?" }
      _ = try? json.skipValue()
    }
    return "?"
  }

  /// Strips the cluster ID, member ID, term and leader, which every response has.
  private static func normalized(_ bytes: Bytes) -> String {
    String(decoding: bytes, as: UTF8.self)
      .replacing(#""cluster_id":"7","member_id":"1","#, with: "")
      .replacing(#","leader_id":"1""#, with: "")
      .replacing(#","raft_term":"2""#, with: "").replacing("\n", with: "")
  }
}

/// Replaces each `<text>` in a JSON document with its quoted Base64 encoding.
func json(_ text: String) -> String {
  String(decoding: JSONGatewayClient.encoded(text), as: UTF8.self)
}
