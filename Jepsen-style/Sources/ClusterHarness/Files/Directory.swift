internal import Glibc

/// Helpers to create, list, copy and remove directories.
package enum Directory {
  /// Creates `path` and any missing parent directories.
  package static func make(_ path: String) throws(HarnessError) {
    var made = ""
    for part in path.split(separator: "/", omittingEmptySubsequences: false) {
      made += made.isEmpty && part.isEmpty ? "/" : (made.isEmpty || made == "/" ? "" : "/") + part
      guard !made.isEmpty, mkdir(made, 0o755) != 0, errno != EEXIST else { continue }
      throw TextFile.failure("mkdir", made)
    }
  }

  /// Returns the sorted entry names, or an empty array if the directory does not exist.
  package static func names(in path: String) -> [String] {
    guard let stream = opendir(path) else { return [] }
    defer { closedir(stream) }
    var names: [String] = []
    while let entry = readdir(stream) {
      let name = withUnsafePointer(to: &entry.pointee.d_name) {
        $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
      }
      if name != ".", name != ".." { names.append(name) }
    }
    return names.sorted()
  }

  /// Copies a directory recursively. A source that ends in `/.` copies only the contents.
  package static func copy(_ from: String, to: String) throws(HarnessError) {
    try ExternalCommand.run(["cp", "-a", from, to])
  }

  /// Copies the contents of a directory as new files that occupy their whole size.
  package static func copyContents(of source: String, to target: String) throws(HarnessError) {
    try ExternalCommand.run(
      ["cp", "-R", "--sparse=never", source + "/.", target], timeoutSeconds: 60)
  }

  /// Removes a file, or a directory recursively.
  package static func remove(_ path: String) {
    guard unlink(path) != 0 else { return }
    empty(path)
    rmdir(path)
  }

  /// Removes the contents but keeps the directory, which may be a mount point.
  package static func empty(_ path: String) {
    for name in names(in: path) { remove("\(path)/\(name)") }
  }
}
