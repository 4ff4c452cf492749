internal import Yams

// Yams drops comments when it writes, so values are replaced in the text, where Yams found them.
extension ConfigurationFile {
  /// The file with another value for `key`. Comments, layout and all other keys stay.
  ///
  /// - Returns: nil if the key is missing, or its value spans lines or is shared through an alias.
  package func setting(_ key: ConfigurationKey, to value: String) -> ConfigurationFile? {
    guard let old = node(for: key)?.scalar, let mark = old.mark else { return nil }
    var lines = Array(text.unicodeScalars).split(separator: "\n", omittingEmptySubsequences: false)
    guard lines.indices.contains(mark.line - 1) else { return nil }
    var line = Array(lines[mark.line - 1])
    let written = Array(Self.source(of: old.string, old.style).unicodeScalars)
    // An anchor or a tag may come first.
    let start = (0...line.count).dropFirst(mark.column - 1).first {
      line[$0...].starts(with: written)
    }
    guard let start else { return nil }
    let isPlain = value.allSatisfy { $0.isLetter || $0.isNumber || "/._-".contains($0) }
    let new =
      (written.isEmpty ? " " : "") + Self.source(of: value, isPlain ? .plain : .doubleQuoted)
    line.replaceSubrange(start..<start + written.count, with: new.unicodeScalars)
    lines[mark.line - 1] = line[...]
    let edited = String(String.UnicodeScalarView(lines.joined(separator: ["\n"])))
    guard let file = try? ConfigurationFile(text: edited, path: path), file[key] == value,
      file.entries.elementsEqual(entries, by: { $0.key == key.rawValue || $0 == $1 })
    else { return nil }
    return file
  }

  /// The file with these values. Keys that it lacks are appended.
  ///
  /// - Returns: nil if a key has another value that cannot be edited in place.
  package func merging(_ values: [(key: ConfigurationKey, value: String)]) -> ConfigurationFile? {
    var (file, added, open) = (self, "", "")
    for (key, value) in values where self[key] != value {
      if let old = node(for: key) {
        let items = old.sequence?.compactMap { $0.scalar?.string }
        if items?.joined(separator: ",") == value.filter({ $0 != " " }) { continue }
        guard let edited = file.setting(key, to: value) else { return nil }
        file = edited
        continue
      }
      // A section may appear only once, so new keys of an existing section use dotted names.
      let isNested = key.section != key.rawValue && !hasSection(key.section)
      if isNested, open != key.section { added += "\(key.section):\n" }
      open = isNested ? key.section : ""
      let name = isNested ? "  " + key.rawValue.dropFirst(open.count + 1) : key.rawValue
      added += "\(name): \(Self.source(of: value, .doubleQuoted))\n"
    }
    let separator = added.isEmpty || file.text.hasSuffix("\n") ? "" : "\n"
    return try? ConfigurationFile(text: file.text + separator + added, path: path)
  }

  /// How a scalar is written on one line.
  private static func source(of value: String, _ style: Yams.Node.Scalar.Style) -> String {
    switch style {
    case .singleQuoted: "'" + value.flatMap { $0 == "'" ? "''" : "\($0)" } + "'"
    case .doubleQuoted: "\"" + value.flatMap { "\"\\".contains($0) ? "\\\($0)" : "\($0)" } + "\""
    case _: value
    }
  }
}
