import Glibc

/// File operations for drop-ins, cgroups and pins. They tell a missing file from an unreadable one.
enum UnitFileAccess {
  /// Nil if the file does not exist.
  static func read(_ path: String) throws(SystemError) -> String? {
    try readBytes(path).map { String(decoding: $0, as: UTF8.self) }
  }

  static func readBytes(_ path: String) throws(SystemError) -> [UInt8]? {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    var (code, bytes) = (errno, [UInt8]())
    if file >= 0 {
      code = drain(file, into: &bytes)
      close(file)
    }
    // A removed cgroup yields ENODEV. A threaded one yields EOPNOTSUPP, and its parent lists its
    // processes. A process that exits during the read yields ESRCH.
    if [ENOENT, ENODEV, EOPNOTSUPP, ESRCH].contains(code) { return nil }
    guard code == 0 else { throw SystemError("cannot read \(path)", code: code) }
    return bytes
  }

  /// Appends what can be read. Returns 0 at the end of the file, and otherwise an errno value.
  static func drain(_ file: Int32, into bytes: inout [UInt8]) -> Int32 {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Int(PIPE_BUF)) { chunk in
      while bytes.count <= Limits.unitTextBytes {
        let count = Glibc.read(file, chunk.baseAddress, chunk.count)
        guard count > 0 else { return count == 0 ? 0 : errno }
        bytes += UnsafeBufferPointer(rebasing: chunk[..<count])
      }
      return EFBIG
    }
  }

  /// Replaces a file atomically, and creates its directory if necessary.
  static func write(_ text: String, to path: String) throws(SystemError) {
    try write(Array(text.utf8), to: path)
  }

  static func write(_ bytes: [UInt8], to path: String) throws(SystemError) {
    mkdir(parent(of: path), 0o755)
    let file = open(path + ".new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
    guard file >= 0 else { throw SystemError("cannot create \(path)") }
    defer { close(file) }
    guard Glibc.write(file, bytes, bytes.count) == bytes.count,
      rename(path + ".new", path) == 0
    else { throw SystemError("cannot write \(path)") }
  }

  static func remove(_ path: String) throws(SystemError) {
    guard unlink(path) == 0 || errno == ENOENT else { throw SystemError("cannot remove \(path)") }
  }

  /// True also for a dangling symbolic link.
  static func exists(_ path: String) throws(SystemError) -> Bool {
    var status = stat()
    if lstat(path, &status) == 0 { return true }
    let code = errno
    if code == ENOENT || code == ENOTDIR { return false }
    throw SystemError("cannot look up \(path)", code: code)
  }

  static func subdirectories(of path: String) throws(SystemError) -> [String] {
    // A symbolic link may lead to a directory, and some file systems report no type.
    try entries(of: path) { $0 != DT_REG }
  }

  static func entries(of path: String, ofType isWanted: (UInt8) -> Bool = { _ in true })
    throws(SystemError) -> [String]
  {
    guard let directory = opendir(path) else {
      guard errno == ENOENT else { throw SystemError("cannot list \(path)") }
      return []
    }
    defer { closedir(directory) }
    var names: [String] = []
    // Only errno distinguishes a failure of readdir from the end of the directory.
    errno = 0
    while let entry = readdir(directory) {
      defer { errno = 0 }
      guard isWanted(entry.pointee.d_type), let start = entry.pointer(to: \.d_name.0) else {
        continue
      }
      names.append(String(cString: start))
    }
    guard errno == 0 else { throw SystemError("cannot list \(path)") }
    return names.filter { $0 != "." && $0 != ".." }
  }

  static func parent(of path: String) -> String {
    String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
  }
}
