import Glibc
import NetworkTypes

/// The pin records of the guard that listens at one socket, in a directory next to that socket.
///
/// A file's name includes the boot and the network namespace, because the directory need not be on
/// a tmpfs. Records from before a reboot, or from an earlier container, are ignored.
final class PinDirectory {
  private let path: String
  private let descriptor: Int32
  private let openError: Int32

  /// Call this before dropping capabilities: the parent directory may be closed to other users.
  /// A failure is reported on use, so that it does not affect the VIP.
  init(socket: String) {
    path = socket + ".pins"
    mkdir(path, 0o700)
    descriptor = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
    openError = errno
  }

  deinit { if descriptor >= 0 { close(descriptor) } }

  func removeIfEmpty() { rmdir(path) }

  /// The records of all boots and namespaces. The scope is the rest of the file's name.
  func allRecords() throws(SystemError) -> [(address: IPAddress, scope: String)] {
    let names = try withDirectory { directory throws(SystemError) in
      try UnitFileAccess.entries(of: directory)
    }
    return (names ?? []).sorted().compactMap { name in
      IPAddress(String(name.prefix { $0 != "@" })).map { ($0, String(name.drop { $0 != "@" })) }
    }
  }

  func addresses() throws(SystemError) -> [IPAddress] {
    let records = try allRecords()
    guard !records.isEmpty else { return [] }
    let scope = try Self.currentScope()
    return records.filter { $0.scope == scope }.map(\.address)
  }

  private func fileName(of address: IPAddress, in scope: String?) throws(SystemError) -> String {
    if let scope { "\(address)\(scope)" } else { "\(address)\(try Self.currentScope())" }
  }

  func record(of address: IPAddress, in scope: String? = nil) throws(SystemError) -> [UInt8] {
    let bytes = try withDirectory { directory throws(SystemError) in
      try UnitFileAccess.readBytes("\(directory)/\(fileName(of: address, in: scope))")
    }
    guard let bytes else { throw SystemError("\(path)/\(address)", code: ENOENT) }
    return bytes
  }

  func store(_ bytes: [UInt8]?, of address: IPAddress, in scope: String? = nil) throws(SystemError)
  {
    let result: Void? = try withDirectory { directory throws(SystemError) in
      let file = "\(directory)/\(try fileName(of: address, in: scope))"
      guard let bytes else { return try UnitFileAccess.remove(file) }
      return try UnitFileAccess.write(bytes, to: file)
    }
    guard result == nil, bytes != nil else { return }
    throw SystemError(message: "\(path) does not exist; restart vipguard")
  }

  /// Returns nil if the directory does not exist. kvnode's user may own its parent, so `body` gets
  /// a path that a rename cannot redirect.
  private func withDirectory<Value>(_ body: (String) throws(SystemError) -> Value?)
    throws(SystemError) -> Value?
  {
    guard descriptor >= 0 else {
      guard openError == ENOENT else { throw SystemError("cannot open \(path)", code: openError) }
      return nil
    }
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_uid == geteuid(), status.st_mode & 0o022 == 0
    else {
      throw SystemError(message: "other users can change \(path); correct its owner and mode")
    }
    let alias = "/proc/self/fd/\(descriptor)"
    do { return try body(alias) } catch {
      throw SystemError(message: error.description.replacing(alias, with: path))
    }
  }

  private static func currentScope() throws(SystemError) -> String {
    let source = "/proc/sys/kernel/random/boot_id"
    guard let boot = try UnitFileAccess.read(source) else {
      throw SystemError(source, code: ENOENT)
    }
    return "@\(boot.filter(\.isHexDigit))-\(try networkNamespace())"
  }

  /// SO_NETNS_COOKIE (Linux 5.14) is never reused, unlike the namespace's inode number.
  private static func networkNamespace() throws(SystemError) -> UInt64 {
    let probe = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard probe >= 0 else { throw SystemError("socket(AF_UNIX)") }
    defer { close(probe) }
    var (cookie, size, status) = (UInt64(0), socklen_t(8), stat())
    if getsockopt(probe, SOL_SOCKET, 71, &cookie, &size) == 0 { return cookie }
    guard stat("/proc/thread-self/ns/net", &status) == 0 else {
      throw SystemError("cannot identify the network namespace")
    }
    return UInt64(status.st_ino)
  }
}
