// Serializing a document would drop its comments, so these methods edit the original text at the
// positions reported by the parser.
extension ConfigurationFile {
  /// Returns a copy of the file with `key` set to `value`, preserving comments, layout and all
  /// other keys.
  ///
  /// - Returns: nil if the key is missing, or its value spans lines or is shared through a YAML
  ///   alias.
  package func setting(_ key: ConfigurationKey, to value: String) -> ConfigurationFile? {
    guard let old = node(for: key), case .scalar(let oldValue, let style) = old.content else {
      return nil
    }
    var lines = Array(text.unicodeScalars).split(separator: "\n", omittingEmptySubsequences: false)
    guard lines.indices.contains(old.line - 1) else { return nil }
    var line = Array(lines[old.line - 1])
    let written = Array(Self.source(of: oldValue, style).unicodeScalars)
    // Search forward from the parser's position, because a YAML anchor or tag may precede the
    // value.
    let start = (0...line.count).dropFirst(old.column - 1).first {
      line[$0...].starts(with: written)
    }
    guard let start else { return nil }
    let isPlain = value.allSatisfy { $0.isLetter || $0.isNumber || "/._-".contains($0) }
    let new =
      (written.isEmpty ? " " : "") + Self.source(of: value, isPlain ? .plain : .doubleQuoted)
    line.replaceSubrange(start..<start + written.count, with: new.unicodeScalars)
    lines[old.line - 1] = line[...]
    let edited = String(String.UnicodeScalarView(lines.joined(separator: ["\n"])))
    guard let file = try? ConfigurationFile(text: edited, path: path),
      file[key] == key.canonical(value),
      file.entries.count == entries.count
    else { return nil }
    let keepsOthers = zip(file.entries, entries).allSatisfy { new, old in
      new.key == key.rawValue || new.key == old.key && new.value.hasSameValue(as: old.value)
    }
    return keepsOthers ? file : nil
  }

  /// Returns a copy of the file with the given values set. Missing keys are appended.
  ///
  /// - Returns: nil if an existing value must change but cannot be edited in place.
  package func merging(_ values: [(key: ConfigurationKey, value: String)]) -> ConfigurationFile? {
    var (file, added, open) = (self, "", "")
    // A section may be opened only once, so its keys must be adjacent.
    let sections = values.map(\.key.section)
    let grouped = values.sorted {
      sections.firstIndex(of: $0.key.section) ?? 0 < sections.firstIndex(of: $1.key.section) ?? 0
    }
    // The last value of a key counts.
    let unique = grouped.indices.filter { index in
      !grouped[(index + 1)...].contains { $0.key == grouped[index].key }
    }
    for (key, value) in unique.map({ grouped[$0] }) where self[key] != key.canonical(value) {
      if let old = node(for: key) {
        let items = old.sequence?.compactMap(\.string)
        if items?.joined(separator: ",") == value.filter({ $0 != " " }) { continue }
        guard let edited = file.setting(key, to: value) else { return nil }
        file = edited
        continue
      }
      // A section may appear only once, so new keys of an existing section use dotted names.
      let isNested = key.section != key.rawValue && !namesSection(key.section)
      if isNested, open != key.section { added += "\(key.section):\n" }
      open = isNested ? key.section : ""
      let name = isNested ? "  " + key.rawValue.dropFirst(open.count + 1) : key.rawValue
      added += "\(name): \(Self.source(of: value, .doubleQuoted))\n"
    }
    guard !added.isEmpty else { return file }
    // The keys must precede a final document marker.
    var lines = file.text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false)
      .map(String.init)
    if lines.last == "" { lines.removeLast() }
    let last = file.entries.map(\.value.line).max() ?? lines.count
    let end = lines.dropFirst(last).firstIndex { $0.hasPrefix("---") || $0.hasPrefix("...") }
    lines.insert(String(added.dropLast()), at: end ?? lines.count)
    return try? ConfigurationFile(text: lines.joined(separator: "\n") + "\n", path: path)
  }

  /// Returns a copy of the file without a section, whether it is nested or has dotted keys.
  ///
  /// - Returns: nil if removing its lines would change another value.
  package func removing(section: String) -> ConfigurationFile? {
    var isInside = false
    let lines = text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false)
    let kept = lines.map(String.init).filter { line in
      guard let first = line.first, first != "#", !line.allSatisfy(\.isWhitespace) else {
        return true
      }
      if first != " " { isInside = line.hasPrefix(section + ":") || line.hasPrefix(section + ".") }
      return !isInside
    }
    let others = entries.filter { !$0.key.hasPrefix(section + ".") }
    guard let file = try? ConfigurationFile(text: kept.joined(separator: "\n"), path: path),
      file.entries.elementsEqual(
        others, by: { $0.key == $1.key && $0.value.hasSameValue(as: $1.value) })
    else { return nil }
    return file
  }

  /// Returns `value` as single-line YAML source text in the given quoting style.
  private static func source(of value: String, _ style: YAMLNode.Style) -> String {
    switch style {
    case .singleQuoted: "'" + value.flatMap { $0 == "'" ? "''" : "\($0)" } + "'"
    case .doubleQuoted: "\"" + value.flatMap { "\"\\".contains($0) ? "\\\($0)" : "\($0)" } + "\""
    case .plain, .block: value
    }
  }
}
