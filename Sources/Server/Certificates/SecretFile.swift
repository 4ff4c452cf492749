internal import Glibc

/// Reads and writes the small files of certificates and keys.
package enum SecretFile {
  /// The text of a file; nil when there is none.
  /// - Parameter isSecret: refuses one that others may read.
  package static func read(_ path: String, isSecret: Bool) throws(CertificateFault) -> String? {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else {
      if errno == ENOENT { return nil }
      throw failure("cannot read \(path)")
    }
    defer { close(file) }
    var status = stat()
    guard fstat(file, &status) == 0 else { throw failure("cannot read \(path)") }
    guard status.st_mode & S_IFMT == S_IFREG, status.st_size <= Limits.fileBytes else {
      throw CertificateFault(
        """
        \(path) is not a key or certificate file: expected a regular file of at most \
        \(Limits.fileBytes) bytes
        """
      )
    }
    guard !isSecret || isPrivate(status) else {
      let mode = String(status.st_mode & 0o777, radix: 8)
      throw CertificateFault(
        "private key \(path) is readable by other users (mode \(mode)); run chmod 600 \(path)")
    }
    var bytes = [UInt8](repeating: 0, count: Int(status.st_size))
    var filled = 0
    while filled < bytes.count {
      let count = bytes.withUnsafeMutableBytes {
        Glibc.read(file, $0.baseAddress?.advanced(by: filled), $0.count - filled)
      }
      guard count > 0 else { break }
      filled += count
    }
    return String(decoding: bytes[..<filled], as: UTF8.self)
  }

  /// The process's own groups may have access: Kubernetes gives it to a pod's `fsGroup` at every
  /// mount, and Debian to `ssl-cert`. Root cannot tell which groups another owner's process has.
  private static func isPrivate(_ status: stat) -> Bool {
    guard status.st_mode & 0o007 == 0 else { return false }
    guard status.st_mode & 0o070 != 0, geteuid() != 0 || status.st_uid == 0 else { return true }
    var groups = [gid_t](repeating: 0, count: Int(max(0, getgroups(0, nil))))
    let count = getgroups(Int32(groups.count), &groups)
    return (groups.prefix(Int(max(0, count))) + [getegid()]).contains(status.st_gid)
  }

  /// Replaces a file as a whole. It belongs to whom its directory belongs to: root may write for
  /// the user that a node runs as.
  package static func write(
    _ text: String, to path: String, isSecret: Bool
  ) throws(CertificateFault) {
    let partial = path + ".partial"
    unlink(partial)
    let file = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, isSecret ? 0o600 : 0o644)
    guard file >= 0 else { throw failure("cannot write \(partial)") }
    defer { close(file) }
    follow(path, file)
    let bytes = Array(text.utf8)
    guard Glibc.write(file, bytes, bytes.count) == bytes.count, fsync(file) == 0,
      rename(partial, path) == 0
    else { throw failure("cannot write \(path)") }
  }

  /// Makes a directory that its owner alone may enter.
  package static func makeDirectory(_ path: String) throws(CertificateFault) {
    if mkdir(path, 0o700) != 0 {
      guard errno == EEXIST else { throw failure("cannot create \(path)") }
      return
    }
    let file = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard file >= 0 else { throw failure("cannot open \(path)") }
    defer { close(file) }
    follow(path, file)
  }

  /// What root makes in somebody's directory is that somebody's. A system that has no such user, as
  /// some containers, does not let it: who runs there needs no help.
  private static func follow(_ path: String, _ file: Int32) {
    let parent = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
    var status = stat()
    guard geteuid() == 0, stat(parent, &status) == 0 else { return }
    _ = fchown(file, status.st_uid, status.st_gid)
  }

  static func failure(_ what: String) -> CertificateFault {
    CertificateFault("\(what): \(String(cString: strerror(errno)))")
  }
}
