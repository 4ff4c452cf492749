internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText

/// The parsed body of a user or role management request.
struct AuthRequestBody {
  enum Field: String {
    case name, user, password, role, roles, access, key, prefix, start, end, all, overlap
    case oldPassword = "old_password"
    case validFor = "valid_for"
  }

  private var values: [Field: Bytes] = [:]
  private(set) var roles: [String] = []

  /// - Parameter fields: The JSON fields that the route accepts.
  init(_ body: Bytes, allowing fields: [Field], like example: String) throws(ClientError) {
    do {
      var scanner = JSONScanner(body.isEmpty ? Array("{}".utf8)[...] : body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        let isBase64 = name.hasSuffix("_b64")
        guard let field = Field(rawValue: isBase64 ? String(name.dropLast(4)) : name),
          fields.contains(field), values[field] == nil
        else {
          let names = fields.map(\.rawValue).joined(separator: ", ")
          throw JSONError.expected("one of \(names), each once,", at: scanner.offset)
        }
        if field == .roles {
          try scanner.beginArray()
          while try scanner.nextElement() {
            guard roles.count < Limits.maxRolesOfNewUser else { throw ClientError(.auth(.tooMany)) }
            roles.append(try scanner.readString())
          }
          values[field] = []
        } else if field == .all {
          if try scanner.readBool() { values[field] = [] }
        } else {
          values[field] = try isBase64 ? scanner.readBase64() : scanner.readBytes()
        }
      }
      try scanner.finish()
    } catch {
      throw error as? ClientError ?? .badRequest("invalid body: \(error); example: \(example)")
    }
  }

  subscript(member: Field) -> Bytes? { values[member] }

  func text(_ field: Field) throws(ClientError) -> String {
    guard let bytes = values[field], !bytes.isEmpty else {
      throw .badRequest("the body needs the field \(field.rawValue)")
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// A duration in milliseconds, or nil if the field is absent.
  func duration(_ field: Field) throws(ClientError) -> UInt64? {
    guard let text = values[field] else { return nil }
    let duration = DurationText(text)
    guard let length = duration.milliseconds(defaultUnit: .seconds),
      duration.unit != nil || length == 0
    else {
      throw .badRequest("\(field.rawValue) must be a duration with a unit, such as 1h or 30d")
    }
    return length
  }

  var hasEmptyPrefixOrStart: Bool { (values[.prefix] ?? values[.start])?.isEmpty == true }

  func range() throws(ClientError) -> KeyRange {
    if values[.all] != nil {
      guard [.key, .prefix, .start, .end].allSatisfy({ values[$0] == nil }) else {
        throw .badRequest(#"specify "all":true, or a key range, not both"#)
      }
      return .all
    }
    if let key = values[.key] {
      guard values[.prefix] == nil, values[.start] == nil, values[.end] == nil, !key.isEmpty else {
        throw .badRequest("specify only one of key, prefix, or start and end")
      }
      return .key(key)
    }
    guard
      let range = try KeyRange(prefix: values[.prefix], start: values[.start], end: values[.end])
    else { throw .badRequest("specify key, prefix, or start and end") }
    return range
  }

  func access() throws(ClientError) -> Permission.Access {
    switch try text(.access) {
    case "read": return .read
    case "write": return .write
    case "readwrite": return .readAndWrite
    default: throw .badRequest("access must be read, write or readwrite")
    }
  }
}
