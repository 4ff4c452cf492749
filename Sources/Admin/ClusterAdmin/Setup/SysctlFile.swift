internal import AdminSupport
internal import Glibc
internal import PosixStorage
internal import WriteAheadLog

/// The numeric settings of a file in the format of sysctl.d(5).
struct SysctlFile {
  /// In descending priority: a file hides those of the same name in later directories.
  private static let directories = ["/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"]
    .map { $0 + "/sysctl.d" }

  let text: String
  /// The settings, keyed by their path under /proc/sys.
  private(set) var values: [String: Int] = [:]

  init(text: String) {
    self.text = text
    for line in text.split(whereSeparator: \.isNewline) {
      let parts = line.filter { !$0.isWhitespace }.trimmingPrefix("-").split(separator: "=")
      guard parts.count == 2, let value = Int(parts[1]), !"#;".contains(parts[0].prefix(1))
      else { continue }
      // If the first separator is a dot, a slash stands for a dot in an interface's name.
      let isDotted = parts[0].first { $0 == "." || $0 == "/" } == "."
      let key = parts[0].map { !isDotted ? $0 : $0 == "." ? "/" : $0 == "/" ? "." : $0 }
      values[String(key.drop { $0 == "/" })] = value
    }
  }

  /// A missing file is empty.
  init(path: String) throws(CommandFailure) {
    self.init(text: access(path, F_OK) == 0 ? try TextFileReader.contents(of: path) : "")
  }

  /// The settings that take precedence at boot over those of the file called `name`.
  static func overrides(of name: String) throws(CommandFailure)
    -> [String: (value: Int, path: String)]
  {
    var paths: [String: String] = [:]
    for directory in directories.reversed() {
      for file in try names(in: directory) where file > name && file.hasSuffix(".conf") {
        paths[file] = "\(directory)/\(file)"
      }
    }
    var overrides: [String: (value: Int, path: String)] = [:]
    for (_, path) in paths.sorted(by: <) {
      for (key, value) in try SysctlFile(path: path).values { overrides[key] = (value, path) }
    }
    return overrides
  }

  /// A missing directory is empty.
  static func names(in directory: String) throws(CommandFailure) -> [String] {
    guard access(directory, F_OK) == 0 else { return [] }
    do { return try PosixFileSystem(root: directory, access: .readOnly).list("").sorted() } catch {
      throw CommandFailure("cannot list \(directory): \(error)")
    }
  }
}
