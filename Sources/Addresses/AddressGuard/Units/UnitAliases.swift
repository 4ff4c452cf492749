import Glibc

/// Finds the unit behind an alias that systemd does not know, because that unit is disabled.
enum UnitAliases {
  private static let directories = ["/etc", "/usr/local/lib", "/usr/lib", "/lib"]

  /// The units whose files have `Alias=` with this name, in ascending order.
  /// - Parameter root: a directory that stands in for `/`.
  static func units(declaring alias: String, root: String = "") throws(SystemError) -> [String] {
    // The alias of a template applies to each of its instances.
    let instance = alias.drop { $0 != "@" }.dropFirst().dropLast(".service".count)
    let declared = alias.replacing("@\(instance).", with: "@.")
    var names: Set<String> = []
    for directory in directories.map({ "\(root)\($0)/systemd/system" }) {
      let files = try UnitFileAccess.entries(of: directory) { $0 == DT_REG || $0 == DT_UNKNOWN }
      for file in files where file.hasSuffix(".service") {
        let bytes = try UnitFileAccess.readBytes("\(directory)/\(file)") ?? []
        let words = bytes.split(separator: UInt8(ascii: "\n"))
          .filter { $0.starts(with: "Alias".utf8) }
          .flatMap { String(decoding: $0, as: UTF8.self).split { $0 == "=" || $0.isWhitespace } }
        guard words.contains(declared[...]) else { continue }
        names.insert(file.replacing("@.", with: "@\(instance)."))
      }
    }
    return names.sorted()
  }
}
