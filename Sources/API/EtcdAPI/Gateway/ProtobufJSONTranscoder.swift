internal import BinaryCodec
internal import JSONText

/// Converts a response to JSON a chunk at a time, so that a large one is never whole in memory.
/// Fields absent from the message are omitted, which clients rely on.
struct ProtobufJSONTranscoder {
  private struct OpenMessage {
    let schema: ProtobufMessageSchema
    /// The value of `position` at the message's end.
    let end: Int
    /// The elements of a repeated field are assumed to be contiguous.
    var openArrayField: Int?
  }

  /// The maximum size of a field's header: two varints, the tag and then a length or value.
  private static let fieldHeaderBytes = 20

  private let isLine: Bool
  private var encoder: ChunkedProtobufEncoder?
  /// The protobuf bytes that await conversion. `position` counts those already converted.
  private var input: Bytes = []
  private var position = 0
  /// Outermost first.
  private var open: [OpenMessage]
  private var json: JSONWriter

  /// - Parameter isLine: Whether to write `{"result":…}` and a newline, as for a stream.
  init(_ message: ProtobufWriter, _ schema: ProtobufMessageSchema, isLine: Bool = false) {
    self.isLine = isLine
    if message.splices.isEmpty {
      input = message.bytes[...]
    } else {
      encoder = ChunkedProtobufEncoder(message)
    }
    open = [OpenMessage(schema: schema, end: message.size)]
    json = JSONWriter(capacity: min(message.size, Limits.chunkBytes) * 3 / 2 + 256)
    if isLine {
      json.beginObject()
      json.name("result")
    }
    json.beginObject()
  }

  var isFinished: Bool { open.isEmpty }

  /// Returns the next part of the document. It ends with the field that reaches `limit` bytes.
  mutating func next(limit: Int) throws(GRPCStatus) -> Bytes {
    while let message = open.last, json.bytes.count < limit {
      if position < message.end {
        try writeField(of: message)
      } else {
        if message.openArrayField != nil { json.endArray() }
        json.endObject()
        open.removeLast()
      }
    }
    guard isFinished, isLine else { return json.takeBytes()[...] }
    json.endObject()
    return json.takeBytes()[...] + "\n".utf8
  }

  private mutating func writeField(of message: OpenMessage) throws(GRPCStatus) {
    encode(atLeast: Self.fieldHeaderBytes)
    let header = try ProtobufReader.header(of: input)
    guard header.payloadBytes <= message.end - position - header.bytes else {
      throw .malformed("unexpected end")
    }
    let schema = message.schema[header.number]
    if let schema { begin(schema, after: message.openArrayField) }
    var consumed = header.bytes
    if case .message(let nested)? = schema?.kind {
      json.beginObject()
      open.append(OpenMessage(schema: nested(), end: position + consumed + header.payloadBytes))
    } else {
      consumed += header.payloadBytes
      encode(atLeast: consumed)
      var reader = ProtobufReader(input)
      if let field = try reader.next() { try schema?.write(field, to: &json) }
    }
    (input, position) = (input.dropFirst(consumed), position + consumed)
  }

  private mutating func begin(_ field: ProtobufMessageSchema.Field, after array: Int?) {
    guard array != field.number else { return }
    if array != nil { json.endArray() }
    json.name(field.name)
    if field.isRepeated { json.beginArray() }
    open[open.count - 1].openArrayField = field.isRepeated ? field.number : nil
  }

  private mutating func encode(atLeast count: Int) {
    guard input.count < count, encoder != nil else { return }
    let limit = min(max(count, Limits.chunkBytes), (open.first?.end ?? 0) - position)
    var chunk = ProtobufWriter(capacity: limit)
    chunk.append(raw: input)
    if encoder?.write(to: &chunk, upTo: limit) == true { encoder = nil }
    input = chunk.bytes[...]
  }
}

extension ProtobufMessageSchema.Field {
  fileprivate func write(
    _ field: ProtobufReader.Field, to json: inout JSONWriter
  ) throws(GRPCStatus) {
    switch kind {
    case .bytes: json.value(text: Base64.encoded(try field.bytes())[...])
    case .string: json.value(try field.text())
    // 64-bit integers are written as strings, because most JSON parsers would round them.
    case .int64: json.value("\(try field.int64())")
    case .uint64: json.value("\(try field.uint64())")
    case .uint32: json.value(try field.uint64())
    case .bool: json.value(try field.bool())
    case .enumeration(let names):
      let index = try field.enumValue()
      if names.indices.contains(index) {
        json.value("\(names[index])")
      } else {
        json.value(index)
      }
    case .message: preconditionFailure("ProtobufJSONTranscoder: a message is not a scalar")
    }
  }
}
