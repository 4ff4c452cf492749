internal import Glibc

/// A parsed node.yaml. All scalars are kept as strings, so `on`, for example, is not converted to a
/// Boolean.
package struct ConfigurationFile {
  /// The name of the file in a node's directory.
  package static let name = "node.yaml"

  package let path: String
  package let text: String
  /// All values in the file by dotted key, such as `log.level`, including unrecognized keys.
  let entries: [(key: String, value: YAMLNode)]
  /// The tags that were ignored. They are no error, because an upgrade must not keep a node from
  /// starting with a file that it has accepted before.
  let warnings: [String]
  private let root: [(key: YAMLNode, value: YAMLNode)]

  package init(path: String) throws(ConfigurationError) {
    guard let stream = fopen(path, "re") else {
      throw .unreadable(file: path, reason: Self.whyUnreadable(path))
    }
    defer { fclose(stream) }
    let bytes = [UInt8](unsafeUninitializedCapacity: Limits.fileBytes + 1) { buffer, count in
      count = fread(buffer.baseAddress, 1, Limits.fileBytes + 1, stream)
    }
    guard ferror(stream) == 0 else {
      throw .unreadable(file: path, reason: Self.whyUnreadable(path))
    }
    guard bytes.count <= Limits.fileBytes else {
      throw .unreadable(file: path, reason: "it is longer than \(Limits.fileBytes) bytes")
    }
    guard !bytes.prefix(4).contains(0) else {
      throw .unreadable(file: path, reason: "it looks like UTF-16; save it as UTF-8")
    }
    let content = bytes.dropFirst(bytes.starts(with: "\u{FEFF}".utf8) ? 3 : 0)
    try self.init(text: String(decoding: content, as: UTF8.self), path: path)
  }

  private static func whyUnreadable(_ path: String) -> String {
    guard access(path, R_OK) != 0 else { return "it is not a regular file" }
    return errno == EACCES ? "permission denied; run as its owner, or as root" : "it does not exist"
  }

  /// - Parameter path: names the file in errors.
  package init(text: String, path: String = name) throws(ConfigurationError) {
    let bounds = YAMLBounds(values: Limits.values, bytes: Limits.fileBytes, depth: Limits.depth)
    let document: YAMLNode?
    var warnings: [String] = []
    do throws(YAMLError) {
      document = try YAMLComposer.compose(text, within: bounds) { error in
        guard warnings.count < Limits.tagWarnings else { return }
        warnings.append("ignoring a YAML tag in \(path), \(error)")
      }
    } catch {
      throw .unreadable(file: path, reason: error.description)
    }
    guard let root = document?.mapping else {
      throw .unreadable(
        file: path, reason: "it contains no settings; see docs/reference/CONFIGURATION.md")
    }
    self.path = path
    self.text = text
    self.root = root
    self.warnings = warnings
    // Flatten only two levels. No valid key is nested deeper.
    let top = root.map { (key: $0.key.string ?? "?", value: $0.value) }.filter {
      !YAMLNode.isExtension($0.key) && !($0.value.isNull && ConfigurationKey.isSection($0.key))
    }
    let nested = top.flatMap { section, value in
      (value.mapping ?? []).map { (key: "\(section).\($0.key.string ?? "?")", value: $0.value) }
    }
    entries =
      top.filter { $0.value.mapping == nil } + nested.filter { $0.value.mapping?.isEmpty != true }
  }

  /// Returns all settings in the file. Throws on an unknown key, so that a misspelled setting does
  /// not silently fall back to its default.
  func values() throws(ConfigurationError) -> [ConfigurationKey: [String]] {
    var values: [ConfigurationKey: [String]] = [:]
    for (name, value) in entries {
      guard value.mapping == nil, let key = ConfigurationKey(rawValue: name) else {
        throw .unknownKey(name, file: path)
      }
      guard key.isList || value.sequence == nil else { throw .unexpectedList(name, file: path) }
      guard values[key] == nil else {
        throw .unreadable(
          file: path, reason: "\(name) is set both in its section and by its dotted name; keep one")
      }
      let items = value.sequence ?? [value]
      values[key] = try items.map { item throws(ConfigurationError) in
        guard let text = item.string else {
          throw .unreadable(file: path, reason: "\(name) must be a list of plain values")
        }
        // Decoding has replaced the bytes that are not UTF-8, which only a comment may have.
        guard !text.unicodeScalars.contains("\u{FFFD}") else {
          throw .unreadable(file: path, reason: "\(name) is not UTF-8; save the file as UTF-8")
        }
        return item.isNull ? "" : text
      }
    }
    return values
  }

  /// The value of `key`, or nil if it is missing or has several values. Other keys are not
  /// validated, so that kvctl can still stop a node whose file has a typo or keys from a newer
  /// version.
  package subscript(key: ConfigurationKey) -> String? {
    guard let value = node(for: key) else { return nil }
    let items = value.sequence ?? [value]
    guard items.count == 1 else { return nil }
    return items[0].isNull ? "" : items[0].string.map(key.canonical)
  }

  /// Whether the file has this section, nested or as dotted keys, with more than comments.
  package func hasSection(_ name: String) -> Bool {
    root.contains { !$0.value.isNull && $0.key.string?.prefix { $0 != "." } == name[...] }
  }

  /// Like `hasSection`, but a section with only comments counts too.
  func namesSection(_ name: String) -> Bool {
    root.contains { $0.key.string?.prefix { $0 != "." } == name[...] }
  }

  func node(for key: ConfigurationKey) -> YAMLNode? {
    entries.last { $0.key == key.rawValue }?.value
  }
}
