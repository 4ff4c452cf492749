internal import DurableFiles
internal import Glibc

/// Reads and writes the small files of certificates and keys.
package enum SecretFile {
  /// The file's text, or nil if it does not exist.
  /// - Parameter isSecret: rejects a file that other users can read.
  package static func read(_ path: String, isSecret: Bool) throws(CertificateManagementError)
    -> String?
  {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else {
      if errno == ENOENT { return nil }
      throw failure("cannot read \(path)")
    }
    defer { close(file) }
    var status = stat()
    guard fstat(file, &status) == 0 else { throw failure("cannot read \(path)") }
    guard status.st_mode & S_IFMT == S_IFREG, status.st_size <= Limits.fileBytes else {
      throw CertificateManagementError(
        """
        \(path) is not a key or certificate file: expected a regular file of at most \
        \(Limits.fileBytes) bytes
        """
      )
    }
    guard !isSecret || isPrivate(status) else {
      let mode = String(status.st_mode & 0o777, radix: 8)
      throw CertificateManagementError(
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

  /// Whether a key file's permissions are restrictive enough.
  ///
  /// Group access is allowed if this process belongs to the file's group, because Kubernetes
  /// (`fsGroup`) and Debian (`ssl-cert`) share keys that way. When root reads another user's file,
  /// any group is accepted, because root cannot know which groups that user's process will have.
  private static func isPrivate(_ status: stat) -> Bool {
    guard status.st_mode & 0o007 == 0 else { return false }
    guard status.st_mode & 0o070 != 0, geteuid() != 0 || status.st_uid == 0 else { return true }
    var groups = [gid_t](repeating: 0, count: Int(max(0, getgroups(0, nil))))
    let count = getgroups(Int32(groups.count), &groups)
    return (groups.prefix(Int(max(0, count))) + [getegid()]).contains(status.st_gid)
  }

  /// Replaces a file atomically and durably. The new file has the same owner as its directory, so
  /// that root can write files on behalf of the node's user.
  package static func write(
    _ text: String, to path: String, isSecret: Bool
  ) throws(CertificateManagementError) {
    do { try DurableFile.write(text.utf8, to: path, mode: isSecret ? 0o600 : 0o644) } catch {
      throw CertificateManagementError(error.description)
    }
  }

  /// Makes a directory that its owner alone may enter.
  package static func makeDirectory(_ path: String) throws(CertificateManagementError) {
    do { try DurableFile.makeDirectory(path, mode: 0o700) } catch {
      throw CertificateManagementError(error.description)
    }
  }

  /// - Returns: false if the file did not exist.
  @discardableResult
  static func remove(_ path: String) throws(CertificateManagementError) -> Bool {
    do { return try DurableFile.remove(path) } catch {
      throw CertificateManagementError(error.description)
    }
  }

  static func failure(_ context: String) -> CertificateManagementError {
    CertificateManagementError("\(context): \(String(cString: strerror(errno)))")
  }
}
