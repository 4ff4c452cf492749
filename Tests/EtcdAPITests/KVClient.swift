import BinaryCodec
import NIOEmbedded
import RaftTypes
import TestTraits

@testable import EtcdAPI

/// Calls the KV service with protobuf messages, which is fast enough for large values, and returns
/// each response as a short text.
final class KVClient: RPCResponseSink {
  let port: SingleNodePort
  let loop = EmbeddedEventLoop()
  let server: EtcdServer
  private var call: ActiveRPC?
  private var response: [UInt8] = []
  private var status: GRPCStatus?

  init(level: FeatureLevel = .newest) {
    port = SingleNodePort(level: level)
    server = EtcdServer(on: loop, port: port)
  }

  func send(_ message: [UInt8], onSent taken: (() -> Void)?) { response = message }
  func send(_ message: ProtobufWriter, onSent taken: (() -> Void)?) {
    response = ChunkedProtobufEncoder.bytes(of: message)
  }
  func reserve(_ bytes: Int, _ body: @escaping () -> Void) { body() }
  func abort() { end(GRPCStatus(.unavailable, "aborted")) }

  func end(_ status: GRPCStatus) { self.status = status }

  /// Cancels the call in progress.
  func cancel() { call?.stop() }

  /// Sends the operation as a call of its own.
  /// - Returns: "error CODE: MESSAGE" for an error, "no response" if the call did not end.
  @discardableResult
  func run(_ step: TxnRequest.Step) throws -> String {
    var writer = ProtobufWriter()
    let kind = writer.encode(step)
    let method = ["Range", "Put", "DeleteRange", "Txn"][kind - 1]
    status = nil
    call = try server.open("/etcdserverpb.KV/" + method, timeout: nil, to: self)
    FuzzSeeds.record(writer.bytes, for: "protobuf")
    call?.receive(writer.bytes[...])
    call?.inputEnded()
    guard let status else { return "no response" }
    call = nil
    guard status == .ok else { return "error \(status.code): \(status.message)" }
    return try Self.text(of: response[...], kind: kind)
  }

  @discardableResult
  func run(
    if compare: [CompareRequest] = [], _ success: [TxnRequest.Step]
  ) throws -> String {
    try run(.transaction(if: compare, success))
  }

  /// - Parameter kind: the field number of the response in `ResponseOp`.
  private static func text(of message: Bytes, kind: Int) throws -> String {
    let fields = try ProtobufFields(message)
    let revision = try ProtobufFields(try fields.bytes(1)).number(3)
    let items = { (number: Int) in try fields.all(number).map(item) }
    switch kind {
    case 1: return "range@\(revision) \(try items(2)) \(try fields.tail())"
    case 2: return "put@\(revision) \(try items(2))"
    case 3: return "delete@\(revision) \(try fields.number(2)) \(try items(3))"
    default:
      let responses = try fields.all(3).flatMap { try ProtobufFields($0).fields }
        .map { try text(of: try $0.bytes(), kind: $0.number) }
      return "txn@\(revision) \(try fields.number(2) == 1) (\(responses.joined(separator: "; ")))"
    }
  }

  private static func item(_ message: Bytes) throws -> String {
    let fields = try ProtobufFields(message)
    return try EtcdModel.Item(
      key: fields.bytes(1), value: fields.bytes(5), create: fields.number(2), mod: fields.number(3),
      version: fields.number(4), lease: fields.number(6)
    ).text
  }

  private struct ProtobufFields {
    var fields: [ProtobufReader.Field] = []

    init(_ message: Bytes) throws {
      var reader = ProtobufReader(message)
      while let field = try reader.next() { fields.append(field) }
    }

    func all(_ number: Int) throws -> [Bytes] {
      try fields.filter { $0.number == number }.map { try $0.bytes() }
    }
    func bytes(_ number: Int) throws -> Bytes { try all(number).first ?? [] }
    func number(_ number: Int) throws -> Int64 {
      try fields.first { $0.number == number }?.int64() ?? 0
    }
    func tail() throws -> String { "more=\(try number(3) == 1) count=\(try number(4))" }
  }
}

extension ProtobufWriter {
  /// Writes the fields of the operation's request.
  /// - Returns: its field number in `RequestOp`.
  fileprivate mutating func encode(_ step: TxnRequest.Step) -> Int {
    switch step {
    case .none: return 0
    case .range(let range):
      write(1, range.span.key)
      write(2, range.span.end)
      let numbers = [
        (3, range.limit), (4, range.revision), (5, Int64(range.order)), (6, Int64(range.target)),
        (8, range.keysOnly ? 1 : 0), (9, range.countOnly ? 1 : 0),
        (10, range.modRevisions.minimum), (11, range.modRevisions.maximum),
        (12, range.createRevisions.minimum), (13, range.createRevisions.maximum),
      ]
      for (field, number) in numbers { write(field, number) }
      return 1
    case .put(let put):
      write(1, put.key)
      write(2, put.value)
      write(3, put.lease)
      write(4, put.wantsPrevious)
      write(5, put.ignoreValue)
      write(6, put.ignoreLease)
      return 2
    case .delete(let delete):
      write(1, delete.span.key)
      write(2, delete.span.end)
      write(3, delete.wantsPrevious)
      return 3
    case .transaction(let transaction):
      for comparison in transaction.compare { write(1) { $0.encode(comparison) } }
      for (field, branch) in [(2, transaction.success), (3, transaction.failure)] {
        for step in branch {
          var request = ProtobufWriter()
          let kind = request.encode(step)
          write(field) { $0.writeElement(kind, request.bytes[...]) }
        }
      }
      return 4
    }
  }

  private mutating func encode(_ comparison: CompareRequest) {
    write(1, Int64(comparison.relation))
    write(2, Int64(comparison.target))
    write(3, comparison.span.key)
    for field in [4, 5, 6, 8] where field == comparison.target + 4 {
      write(field, comparison.operands[field - 4])
    }
    write(64, comparison.span.end)
  }
}

func bytes(_ text: String) -> Bytes { Array(text.utf8)[...] }

/// Returns a single key, or a range if `end` is given.
func span(_ key: String, _ end: String = "") -> KeySpan {
  KeySpan(key: bytes(key), end: bytes(end))
}

/// A value of `size` bytes that begins with `label`.
func value(_ label: String, size: Int) -> Bytes {
  bytes(label) + [UInt8](repeating: UInt8(ascii: "."), count: max(0, size - label.utf8.count))
}

extension TxnRequest.Step {
  static func transaction(
    if compare: [CompareRequest] = [], _ success: [Self], else failure: [Self] = []
  ) -> Self {
    var request = TxnRequest()
    (request.compare, request.success, request.failure) = (compare, success, failure)
    return .transaction(request)
  }
}
