internal import BinaryCodec
internal import ClientProtocol
internal import JSONText
internal import KeyValueClient

// In a manifest, a permission has the same fields as in the HTTP API, plus `all`.
extension Permission {
  init(_ node: ManifestNode) throws(ManifestError) {
    let bounds = ["key", "prefix", "start", "end"]
    try node.checkKeys(["access", "all"] + bounds + bounds.map { $0 + "_b64" }, of: "a permission")
    let accessNode = try node.required("access", of: "a permission")
    guard let access = Access(text: try accessNode.text("access")) else {
      throw accessNode.error("access must be read, write or readwrite")
    }
    let found = try bounds.map { name throws(ManifestError) in try Self.bound(name, in: node) }
    let all = try node["all"]?.text("all").lowercased()
    guard all == nil || all == "true" else { throw node.error("all must be true, or be omitted") }
    switch (found[0], found[1], found[2], found[3]) {
    case (let key?, nil, nil, nil) where !key.isEmpty: self.init(access, on: .key(key))
    case (nil, let prefix?, nil, nil): self.init(access, on: .prefix(prefix))
    case (nil, nil, let start, let end) where start != nil || end != nil || all != nil:
      self.init(
        access, on: KeyRange(start: start ?? [], end: end.map { .before($0) } ?? .unbounded))
    default: throw node.error("a permission needs either a key, a prefix, start and end, or all")
    }
    // Require `all: true` for an open range, which an unset template variable could also produce.
    guard all != nil || !range.isOpen else {
      throw node.error(
        "\(range.summary) has an empty or missing bound, so it covers every key on that side; "
          + "write the bound, or add `all: true`")
    }
    guard all == nil || range.isOpen || found[2] != nil && found[3] == nil else {
      throw node.error("`all: true` contradicts \(range.summary); delete one of them")
    }
  }

  static func bound(_ name: String, in node: ManifestNode) throws(ManifestError) -> Bytes? {
    guard let encoded = node[name + "_b64"] else {
      return try (node[name]?.text(name)).map { Bytes($0.utf8) }
    }
    guard node[name] == nil else { throw encoded.error("use either \(name) or \(name)_b64") }
    guard let bytes = Base64.decode(Bytes(try encoded.text(name + "_b64").utf8)) else {
      throw encoded.error("\(name)_b64 must be Base64")
    }
    return bytes[...]
  }

  var node: ManifestNode {
    let bounds = range == .all ? [] : range.members
    let all: [ManifestNode.Member] = range.isOpen ? [("all", ManifestNode(.literal("true")))] : []
    return ManifestNode(.mapping(bounds + all + [("access", ManifestNode(access.text))]))
  }
}

extension KeyRange {
  var summary: String { members.map { "\($0.key) \($0.value.inline)" }.joined(separator: " ") }

  /// Whether the range lacks a lower or upper bound. A prefix of 0xff bytes does not count: it has
  /// no upper bound, but is as narrow as any other prefix.
  fileprivate var isOpen: Bool { start.isEmpty || end == .unbounded && self != .prefix(start) }

  fileprivate var members: [ManifestNode.Member] {
    switch end {
    case .single: [Self.member("key", start)]
    case _ where self == .prefix(start): [Self.member("prefix", start)]
    case .unbounded: [Self.member("start", start)]
    case .before(let end): [Self.member("start", start), Self.member("end", end)]
    }
  }

  static func member(_ name: String, _ bytes: Bytes) -> ManifestNode.Member {
    UTF8Text.isWellFormed(bytes)
      ? (name, ManifestNode(String(decoding: bytes, as: UTF8.self)))
      : (name + "_b64", ManifestNode(String(decoding: Base64.encoded(bytes), as: UTF8.self)))
  }
}
