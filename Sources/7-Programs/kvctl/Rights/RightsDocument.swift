internal import BinaryCodec
internal import JSONText
internal import KeyValueClient

/// What the API says of users and roles.
struct RightsDocument {
  struct User {
    var name = ""
    var hasPassword = false
    var roles: [String] = []
  }

  struct Role {
    var name = ""
    var permissions: [(access: String, keys: String)] = []
  }

  private(set) var isEnabled = false
  private(set) var user: String?
  private(set) var users: [User] = []
  private(set) var roles: [Role] = []

  init(_ document: [UInt8]) throws(CommandFailure) {
    var scanner = JSONScanner(document)
    do throws(JSONFault) {
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        switch name {
        case "enabled": isEnabled = try scanner.readBool()
        case "user": user = try scanner.readNull() ? nil : try scanner.readString()
        case "users":
          try scanner.beginArray()
          while try scanner.nextElement() { users.append(try Self.user(&scanner)) }
        case "roles":
          try scanner.beginArray()
          while try scanner.nextElement() { roles.append(try Self.role(&scanner)) }
        case _: _ = try scanner.skipValue()
        }
      }
    } catch {
      throw CommandFailure("the answer cannot be read: \(error); is kvctl older than the cluster?")
    }
  }

  private static func user(_ scanner: inout JSONScanner) throws(JSONFault) -> User {
    var user = User()
    try scanner.beginObject()
    while let name = try scanner.nextMember() {
      switch name {
      case "name": user.name = try scanner.readString()
      case "password": user.hasPassword = try scanner.readBool()
      case "roles":
        try scanner.beginArray()
        while try scanner.nextElement() { user.roles.append(try scanner.readString()) }
      case _: _ = try scanner.skipValue()
      }
    }
    return user
  }

  private static func role(_ scanner: inout JSONScanner) throws(JSONFault) -> Role {
    var role = Role()
    try scanner.beginObject()
    while let name = try scanner.nextMember() {
      switch name {
      case "name": role.name = try scanner.readString()
      case "permissions":
        try scanner.beginArray()
        while try scanner.nextElement() { role.permissions.append(try permission(&scanner)) }
      case _: _ = try scanner.skipValue()
      }
    }
    return role
  }

  private static func permission(
    _ scanner: inout JSONScanner
  ) throws(JSONFault) -> (access: String, keys: String) {
    var (access, keys) = ("", "")
    try scanner.beginObject()
    while let name = try scanner.nextMember() {
      let isBase64 = name.hasSuffix("_b64")
      guard name != "access" else {
        access = try scanner.readString()
        continue
      }
      let text = EscapedText.string(try isBase64 ? scanner.readBase64() : scanner.readBytes())
      switch isBase64 ? String(name.dropLast(4)) : name {
      case "key": keys = text
      case "prefix": keys = text.isEmpty ? "all" : "\(text)…"
      case "start": keys = "from \(text)"
      case "end": keys += " up to \(text)"
      case _: break
      }
    }
    return (access, keys)
  }
}

/// The bodies of requests about users and roles.
enum JSONBody {
  static func text(
    _ members: [(StaticString, String)], roles: [String] = [],
    keys: [(StaticString, Bytes)] = []
  ) -> String {
    var json = JSONWriter()
    json.beginObject()
    for (name, value) in members { json.member(name, value) }
    for (name, key) in keys { json.member(name, data: key) }
    if !roles.isEmpty {
      json.name("roles")
      json.beginArray()
      for role in roles { json.value(role) }
      json.endArray()
    }
    json.endObject()
    return String(decoding: json.bytes, as: UTF8.self)
  }
}

enum RightsPath {
  static func of(_ kind: String, _ name: String) -> String {
    "/v1/\(kind)/" + KeyValueClient.segment(name)
  }
}
