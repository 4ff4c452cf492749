import Glibc

/// Finds the running executable and the programs installed next to it.
package enum ExecutableLocator {
  static func isExecutable(_ path: String) -> Bool { access(path, X_OK) == 0 }

  /// The path of this process's own program (proc(5)).
  static var currentPath: String? {
    var buffer = [CChar](repeating: 0, count: Int(PATH_MAX))
    let count = readlink("/proc/self/exe", &buffer, buffer.count)
    guard count > 0, count < buffer.count else { return nil }
    return String(decoding: buffer[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  /// Whether the program's file has been replaced or deleted since the start, as by an upgrade.
  static var isReplaced: Bool { currentPath?.hasSuffix(" (deleted)") == true }

  /// Returns the path of the program `name` in the directory of the running executable.
  package static func sibling(_ name: String) -> String? {
    guard let currentPath, let slash = currentPath.lastIndex(of: "/") else { return nil }
    return String(currentPath[...slash]) + name
  }
}
