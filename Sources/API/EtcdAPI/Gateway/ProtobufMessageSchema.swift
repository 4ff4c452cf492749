internal import BinaryCodec

/// The field numbers, names and types of a protobuf message, used to transcode between JSON and the
/// protobuf wire format.
final class ProtobufMessageSchema: Sendable {
  struct Field: Sendable {
    enum FieldType: Sendable {
      case bytes, string, int64, uint64
      /// Written as a JSON number, unlike the 64-bit integers.
      case uint32
      case bool
      case enumeration([StaticString])
      /// A nested message. Its schema is supplied by a closure, because message types can be
      /// recursive.
      case message(@Sendable () -> ProtobufMessageSchema)
    }

    let number: Int
    let name: StaticString
    let kind: FieldType
    let isRepeated: Bool
    /// The accepted JSON spellings, such as `range_end` and `rangeEnd`.
    let names: [String]

    init(_ number: Int, _ name: StaticString, _ kind: FieldType, isRepeated: Bool = false) {
      self.number = number
      self.name = name
      self.kind = kind
      self.isRepeated = isRepeated
      var parts = "\(name)".split(separator: "_").map(String.init)
      for index in parts.indices.dropFirst() {
        parts[index] = parts[index].prefix(1).uppercased() + parts[index].dropFirst()
      }
      names = ["\(name)", parts.joined()]
    }

    static func repeated(_ number: Int, _ name: StaticString, _ kind: FieldType) -> Field {
      Field(number, name, kind, isRepeated: true)
    }
  }

  let fields: [Field]

  init(_ fields: [Field]) { self.fields = fields }

  subscript(number: Int) -> Field? { fields.first { $0.number == number } }

  subscript(name: String) -> Field? { fields.first { $0.names.contains(name) } }
}
