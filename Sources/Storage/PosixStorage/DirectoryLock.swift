internal import Glibc
internal import SystemPackage
public import WriteAheadLog

/// Why a data directory could not be taken.
public enum LockFault: Error, Equatable, Sendable, CustomStringConvertible {
  /// Another process runs on it. End it first.
  case held(directory: String, by: LockHolder)
  /// The lock file could not be made or read. Check the directory and its permissions.
  case file(FileFault)

  public var description: String {
    switch self {
    case .held(let directory, let holder): "data directory \(directory) is in use by \(holder)"
    case .file(let fault): "cannot lock the data directory: \(fault)"
    }
  }
}

/// Keeps a data directory to one process: flock(2) on its `lock` file, which also names the
/// process.
///
/// The kernel releases the lock when the process ends, however it ends; the file that stays means
/// nothing.
public final class DirectoryLock: Sendable {
  private let descriptor: FileDescriptor
  /// Whether the directory was copied to where it is since a node last ran on it.
  public let isCopied: Bool

  /// Takes the lock and writes this process's id into the file.
  ///
  /// - Parameter birth: when the file of a descriptor was made, 0 if nobody knows; for the node,
  ///   which has to know whether it runs on a copy. Others leave what the file says of that.
  public init(directory: String, birth: ((Int32) -> UInt64)? = nil) throws(LockFault) {
    descriptor = try Self.openFile(directory, create: true)
    do throws(LockFault) {
      try Self.acquire(descriptor, directory)
      // 0: nobody who knows has run on it yet.
      let noted = Self.readNumbers(descriptor).dropFirst().first.flatMap { $0 == 0 ? nil : $0 }
      let actual = birth?(descriptor.rawValue) ?? 0
      isCopied = actual != 0 && actual != noted ?? actual
      try Self.write([UInt64(getpid()), actual != 0 ? actual : noted ?? 0], descriptor)
    } catch {
      try? descriptor.close()
      throw error
    }
  }

  deinit { try? descriptor.close() }

  /// Who runs on `directory`, nil when nobody does. Needs no more than to read the lock file.
  public static func holder(of directory: String) throws(LockFault) -> LockHolder? {
    let descriptor: FileDescriptor
    do throws(LockFault) {
      descriptor = try openFile(directory, create: false)
    } catch {
      guard case .file(.notFound) = error else { throw error }
      return nil
    }
    defer { try? descriptor.close() }
    if flock(descriptor.rawValue, LOCK_SH | LOCK_NB) == 0 { return nil }
    let holder = LockHolder(of: descriptor, written: readPid(descriptor))
    if case .owner = holder { return holder }
    // It may have taken the lock just now, and not written yet, or have ended meanwhile.
    usleep(Limits.lockPause)
    if flock(descriptor.rawValue, LOCK_SH | LOCK_NB) == 0 { return nil }
    return LockHolder(of: descriptor, written: readPid(descriptor))
  }

  private static func openFile(
    _ directory: String, create: Bool
  ) throws(LockFault) -> FileDescriptor {
    do {
      let descriptor = try posix("open", "lock") {
        try FileDescriptor.open(
          FilePath(directory).appending("lock"), create ? .readWrite : .readOnly,
          options: create ? [.create, .closeOnExec] : .closeOnExec,
          permissions: [.ownerReadWrite, .groupRead, .otherRead])
      }
      if create { Ownership.follow(directory, descriptor: descriptor.rawValue) }
      return descriptor
    } catch {
      throw .file(error)
    }
  }

  // `holder` takes a shared lock for an instant, so only a lock that stays means that a process
  // runs here.
  private static func acquire(
    _ descriptor: FileDescriptor, _ directory: String
  ) throws(LockFault) {
    for _ in 0..<Limits.lockAttempts {
      if flock(descriptor.rawValue, LOCK_EX | LOCK_NB) == 0 { return }
      let code = errno
      guard code == EWOULDBLOCK || code == EINTR else {
        throw .file(FileFault(Errno(rawValue: code), "flock", "lock"))
      }
      usleep(Limits.lockPause)
    }
    throw .held(
      directory: directory, by: LockHolder(of: descriptor, written: readPid(descriptor)))
  }

  private static func write(
    _ numbers: [UInt64], _ descriptor: FileDescriptor
  ) throws(LockFault) {
    do {
      try posix("write", "lock") {
        try descriptor.resize(to: 0)
        try descriptor.writeAll(toAbsoluteOffset: 0, numbers.map { "\($0)\n" }.joined().utf8)
      }
    } catch {
      throw .file(error)
    }
  }

  private static func readPid(_ descriptor: FileDescriptor) -> Int32? {
    readNumbers(descriptor).first.flatMap { Int32(exactly: $0) }
  }

  // The process, and when the file was made: a line each. Earlier releases wrote the first alone.
  private static func readNumbers(_ descriptor: FileDescriptor) -> [UInt64] {
    let room = 48
    let bytes = [UInt8](unsafeUninitializedCapacity: room) { buffer, count in
      let target = UnsafeMutableRawBufferPointer(buffer)
      count = (try? descriptor.read(fromAbsoluteOffset: 0, into: target)) ?? 0
    }
    return bytes.split(separator: 0x0A).compactMap { UInt64(String(decoding: $0, as: UTF8.self)) }
  }
}
