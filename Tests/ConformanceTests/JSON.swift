import Foundation

/// A parsed document. A missing member or element is `null`.
@dynamicMemberLookup
enum JSON: Equatable, Sendable, Decodable {
  case null
  case flag(Bool)
  case number(Int)
  case string(String)
  case array([JSON])
  case object([String: JSON])

  /// `null` if the bytes are not JSON.
  init(_ bytes: some Sequence<UInt8>) {
    self = (try? JSONDecoder().decode(JSON.self, from: Data(bytes))) ?? .null
  }

  init(from decoder: any Decoder) throws {
    let value = try decoder.singleValueContainer()
    self =
      (try? .string(value.decode(String.self))) ?? (try? .flag(value.decode(Bool.self)))
      ?? Self.number(in: value) ?? (try? .array(value.decode([JSON].self)))
      ?? (try? .object(value.decode([String: JSON].self))) ?? .null
  }

  /// /v1 shows the negative lease IDs of etcd's API as unsigned numbers.
  private static func number(in value: any SingleValueDecodingContainer) -> JSON? {
    if let signed = try? value.decode(Int.self) { return .number(signed) }
    return try? .number(Int(bitPattern: value.decode(UInt.self)))
  }

  static func encode(_ members: [String: Any]) throws -> [UInt8] {
    Array(try JSONSerialization.data(withJSONObject: members))
  }

  subscript(dynamicMember name: String) -> JSON {
    if case .object(let members) = self { members[name] ?? .null } else { .null }
  }

  subscript(index: Int) -> JSON { list.indices.contains(index) ? list[index] : .null }

  var list: [JSON] { if case .array(let elements) = self { elements } else { [] } }
  var text: String { if case .string(let text) = self { text } else { "" } }
  var isTrue: Bool { self == .flag(true) }
  /// etcd writes 64-bit numbers as strings, and omits zero.
  var int: Int { if case .number(let number) = self { number } else { Int(text) ?? 0 } }
  var decoded: String { String(decoding: Data(base64Encoded: text) ?? Data(), as: UTF8.self) }
}

extension String {
  var base64: String { Data(utf8).base64EncodedString() }
}
