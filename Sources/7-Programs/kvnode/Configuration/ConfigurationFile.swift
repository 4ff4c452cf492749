import Foundation
import Yams

/// Reads node.yaml. An unknown key is an error, so that a typo does not become a default.
enum ConfigurationFile {
  /// A configuration is a page of text; anything larger is the wrong file.
  private static let sizeLimit = 1 << 20

  /// The values as they are written: YAML's types do not apply, so `on` stays a word.
  static func read(_ file: String) throws(ConfigurationFault) -> [ConfigurationKey: [String]] {
    var values: [ConfigurationKey: [String]] = [:]
    var pending = try root(of: file).map { (prefix: "", key: $0.key, value: $0.value) }[...]
    while let (prefix, name, value) = pending.popFirst() {
      let path = prefix + (name.scalar?.string ?? "?")
      if let section = value.mapping {
        // Keys have two components at most, and aliases can expand a small file into a huge tree.
        guard prefix.isEmpty || section.isEmpty else { throw .unknownKey(path, file: file) }
        pending += section.map { (path + ".", $0.key, $0.value) }
        continue
      }
      guard let key = ConfigurationKey(rawValue: path) else { throw .unknownKey(path, file: file) }
      guard key.isList || value.sequence == nil else { throw .several(path, file: file) }
      let items = value.sequence.map(Array.init) ?? [value]
      values[key] = try items.map { item throws(ConfigurationFault) in
        guard let scalar = item.scalar else {
          throw .unreadable(file: file, reason: "\(path) must be a list of plain values")
        }
        return scalar.string
      }
    }
    return values
  }

  private static func root(of file: String) throws(ConfigurationFault) -> Yams.Node.Mapping {
    let bytes: Data
    do {
      let handle = try FileHandle(forReadingFrom: URL(filePath: file))
      defer { try? handle.close() }
      bytes = try handle.read(upToCount: sizeLimit + 1) ?? Data()
    } catch {
      throw .unreadable(file: file, reason: "it does not exist, or may not be read")
    }
    guard bytes.count <= sizeLimit else {
      throw .unreadable(file: file, reason: "it is longer than \(sizeLimit) bytes")
    }
    let document: Yams.Node?
    do {
      document = try Yams.compose(yaml: String(decoding: bytes, as: UTF8.self))
    } catch {
      throw .unreadable(file: file, reason: "\(error)")
    }
    guard let mapping = document?.mapping else {
      throw .unreadable(file: file, reason: "it holds no keys; see docs/CONFIGURATION.md")
    }
    return mapping
  }
}
