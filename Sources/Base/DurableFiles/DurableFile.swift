internal import CXattr
internal import Glibc

/// Changes small files and their names so that each change is atomic, and survives a power failure
/// once the call has returned. Successive changes therefore reach the disk in order.
package enum DurableFile {
  /// The suffix of a file that is being written. A crash can leave one behind.
  package static let partialSuffix = ".partial"

  package enum Owner { case directory, process }

  /// Creates or replaces a file.
  package static func write(
    _ bytes: some Sequence<UInt8>, to path: String, mode: UInt32, owner: Owner = .directory
  ) throws(DurableFileError) {
    try replace(path, with: Array(bytes), mode: mode) { file in
      if owner == .directory { DirectoryOwner(of: parent(of: path))?.assign(to: file) }
    }
  }

  /// Creates or replaces a file that the operator maintains too. Follows symbolic links, and keeps
  /// the owner and mode of an existing file.
  ///
  /// Overwrites the file in place, which is not atomic, if a rename cannot replace it faithfully: a
  /// bind mount, another user's file, or one with an ACL or another hard link.
  package static func update(_ path: String, to text: String) throws(DurableFileError) {
    var old = stat()
    guard stat(path, &old) == 0, let resolved = realpath(path, nil) else {
      return try write(text.utf8, to: path, mode: 0o644)
    }
    let target = String(cString: resolved)
    free(resolved)
    let isOwn = geteuid() == 0 || (old.st_uid, old.st_gid) == (geteuid(), getegid())
    guard isOwn, old.st_nlink == 1, access(target, W_OK) == 0,
      getxattr(target, "system.posix_acl_access", nil, 0) < 0
    else { return try overwrite(path, with: text) }
    do {
      try replace(target, with: Array(text.utf8), mode: 0o600) { file in
        _ = fchown(file, old.st_uid, old.st_gid)
        fchmod(file, old.st_mode & 0o7777)
      }
    } catch {
      guard [EBUSY, EACCES, EPERM, EROFS].contains(error.code) else { throw error }
      try overwrite(path, with: text)
    }
  }

  private static func overwrite(_ path: String, with text: String) throws(DurableFileError) {
    let file = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC)
    guard file >= 0 else { throw DurableFileError("write", path) }
    defer { close(file) }
    try fill(file, with: Array(text.utf8), path)
  }

  /// - Returns: false if the file did not exist. Of concurrent callers, only one gets true.
  @discardableResult
  package static func remove(_ path: String) throws(DurableFileError) -> Bool {
    guard unlink(path) == 0 else {
      guard errno == ENOENT else { throw DurableFileError("remove", path) }
      return false
    }
    try syncDirectory(parent(of: path))
    return true
  }

  /// Renames a file or a directory, replacing a file at `target`.
  /// - Returns: false if `path` did not exist.
  @discardableResult
  package static func move(_ path: String, to target: String) throws(DurableFileError) -> Bool {
    guard rename(path, target) == 0 else {
      let failure = DurableFileError("rename", path)
      guard failure.code == ENOENT, access(path, F_OK) != 0 else { throw failure }
      return false
    }
    try syncDirectory(parent(of: target))
    if parent(of: path) != parent(of: target) { try syncDirectory(parent(of: path)) }
    return true
  }

  /// Creates a directory unless it exists. Its parent must exist.
  package static func makeDirectory(_ path: String, mode: UInt32) throws(DurableFileError) {
    if mkdir(path, mode) == 0 {
      DirectoryOwner(of: parent(of: path))?.assign(to: path)
    } else if errno != EEXIST {
      throw DurableFileError("create", path)
    }
    // The creator of an existing directory may have crashed before its sync.
    try syncDirectory(parent(of: path))
  }

  private static func replace(
    _ path: String, with bytes: [UInt8], mode: UInt32, setAttributes: (Int32) -> Void
  ) throws(DurableFileError) {
    let partial = path + partialSuffix
    unlink(partial)
    let file = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
    guard file >= 0 else { throw DurableFileError("write", path) }
    defer { close(file) }
    setAttributes(file)
    do throws(DurableFileError) {
      try fill(file, with: bytes, path)
      guard rename(partial, path) == 0 else { throw DurableFileError("write", path) }
    } catch {
      unlink(partial)
      throw error
    }
    try syncDirectory(parent(of: path))
  }

  private static func fill(_ file: Int32, with bytes: [UInt8], _ path: String)
    throws(DurableFileError)
  {
    var rest = bytes[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
      guard count >= 0 || errno == EINTR else { throw DurableFileError("write", path) }
      rest = rest.dropFirst(max(count, 0))
    }
    guard fsync(file) == 0 else { throw DurableFileError("sync", path) }
  }

  /// Does nothing where a sync is impossible: in a directory that this user may not read, and on a
  /// file system that does not support it.
  private static func syncDirectory(_ path: String) throws(DurableFileError) {
    let directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard directory >= 0 else {
      if errno == EACCES { return }
      throw DurableFileError("sync", path)
    }
    defer { close(directory) }
    guard fsync(directory) == 0 || errno == EINVAL || errno == EROFS else {
      throw DurableFileError("sync", path)
    }
  }

  static func parent(of path: String) -> String {
    var trimmed = path[...]
    while trimmed.count > 1, trimmed.last == "/" { trimmed.removeLast() }
    guard let slash = trimmed.lastIndex(of: "/") else { return "." }
    return slash == trimmed.startIndex ? "/" : String(trimmed[..<slash])
  }
}
