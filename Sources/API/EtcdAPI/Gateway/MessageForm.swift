internal import BinaryCodec

/// The fields of a message, by number and by name: all that it takes to turn a JSON document into
/// the bytes that a gRPC client sends, and an answer's bytes into JSON.
final class MessageForm: Sendable {
  struct Field: Sendable {
    enum Kind: Sendable {
      case bytes, text, signed, unsigned
      /// 32 bits, which JSON holds as a number.
      case short
      case flag
      case choice([StaticString])
      /// A closure, since messages contain each other.
      case message(@Sendable () -> MessageForm)
    }

    let number: Int
    let name: StaticString
    let kind: Kind
    let isRepeated: Bool
    /// Both spellings are taken: `range_end` and `rangeEnd`.
    let names: [String]

    init(_ number: Int, _ name: StaticString, _ kind: Kind, isRepeated: Bool = false) {
      self.number = number
      self.name = name
      self.kind = kind
      self.isRepeated = isRepeated
      var parts = "\(name)".split(separator: "_").map(String.init)
      for place in parts.indices.dropFirst() {
        parts[place] = parts[place].prefix(1).uppercased() + parts[place].dropFirst()
      }
      names = ["\(name)", parts.joined()]
    }

    static func many(_ number: Int, _ name: StaticString, _ kind: Kind) -> Field {
      Field(number, name, kind, isRepeated: true)
    }
  }

  let fields: [Field]

  init(_ fields: [Field]) { self.fields = fields }

  subscript(number: Int) -> Field? { fields.first { $0.number == number } }

  subscript(name: String) -> Field? { fields.first { $0.names.contains(name) } }
}
