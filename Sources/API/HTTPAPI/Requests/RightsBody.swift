internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// What the body of a request about users and roles says.
struct RightsBody {
  enum Member: String {
    case name, user, password, role, roles, access, key, prefix, start, end
  }

  private var texts: [Member: Bytes] = [:]
  private(set) var roles: [String] = []

  /// - Parameter members: those that the route takes.
  init(_ body: Bytes, taking members: [Member], like example: String) throws(ClientError) {
    do throws(JSONFault) {
      var scanner = JSONScanner(body.isEmpty ? Array("{}".utf8)[...] : body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        let isBase64 = name.hasSuffix("_b64")
        guard let member = Member(rawValue: isBase64 ? String(name.dropLast(4)) : name),
          members.contains(member), texts[member] == nil
        else {
          let names = members.map(\.rawValue).joined(separator: ", ")
          throw .expected("one of \(names), each once,", at: scanner.offset)
        }
        if member == .roles {
          try scanner.beginArray()
          while try scanner.nextElement() { roles.append(try scanner.readString()) }
          texts[member] = []
        } else {
          texts[member] = try isBase64 ? scanner.readBase64() : scanner.readBytes()
        }
      }
      try scanner.finish()
    } catch {
      throw .badRequest("invalid body: \(error); example: \(example)")
    }
  }

  subscript(member: Member) -> Bytes? { texts[member] }

  func text(_ member: Member) throws(ClientError) -> String {
    guard let bytes = texts[member], !bytes.isEmpty else {
      throw .badRequest("the body needs the field \(member.rawValue)")
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  func range() throws(ClientError) -> KeyRange {
    if let key = texts[.key] {
      guard texts[.prefix] == nil, texts[.start] == nil, texts[.end] == nil, !key.isEmpty else {
        throw .badRequest("specify only one of key, prefix, or start and end")
      }
      return .key(key)
    }
    guard
      let range = try KeyRange(prefix: texts[.prefix], start: texts[.start], end: texts[.end])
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
