internal import Glibc
internal import SystemPackage
public import WriteAheadLog

/// A failure to lock a data directory.
public enum DirectoryLockError: Error, Equatable, Sendable, CustomStringConvertible {
  /// Another process holds the lock and must be stopped first.
  case held(directory: String, by: LockHolder)
  /// The lock file could not be made or read. Check the directory and its permissions.
  case file(FileSystemError)

  public var description: String {
    switch self {
    case .held(let directory, let holder): "data directory \(directory) is in use by \(holder)"
    case .file(let error): "cannot lock the data directory: \(error)"
    }
  }
}

/// Gives one process exclusive use of a data directory, using flock(2) on the `lock` file, which
/// also records the PID.
///
/// The kernel releases the lock when the process exits for any reason, so a leftover file is
/// harmless.
public final class DirectoryLock: Sendable {
  private let descriptor: FileDescriptor
  /// Whether the data directory was copied since a node last ran on it, as shown by a changed
  /// creation time of the lock file.
  public let isCopied: Bool

  /// Acquires the lock and writes this process's PID to the lock file.
  ///
  /// - Parameter birth: returns the creation time of an open file, or 0 if unknown. Comparing it
  ///   with the time recorded in the lock file reveals a copied directory. If `birth` is nil, the
  ///   recorded time is left unchanged.
  public init(directory: String, birth: ((Int32) -> UInt64)? = nil) throws(DirectoryLockError) {
    descriptor = try Self.openFile(directory, create: true)
    do throws(DirectoryLockError) {
      try Self.acquire(descriptor, directory)
      // Zero means that no creation time has been recorded yet.
      let recordedBirthTime = Self.readNumbers(descriptor).dropFirst().first.flatMap {
        $0 == 0 ? nil : $0
      }
      let birthTime = birth?(descriptor.rawValue) ?? 0
      isCopied = birthTime != 0 && birthTime != recordedBirthTime ?? birthTime
      try Self.write(
        [UInt64(getpid()), birthTime != 0 ? birthTime : recordedBirthTime ?? 0], descriptor)
    } catch {
      try? descriptor.close()
      throw error
    }
  }

  deinit { try? descriptor.close() }

  /// The process that has locked `directory`, or nil if it is unlocked. Requires only read access
  /// to the lock file.
  public static func holder(of directory: String) throws(DirectoryLockError) -> LockHolder? {
    let descriptor: FileDescriptor
    do throws(DirectoryLockError) {
      descriptor = try openFile(directory, create: false)
    } catch {
      guard case .file(.notFound) = error else { throw error }
      return nil
    }
    defer { try? descriptor.close() }
    if flock(descriptor.rawValue, LOCK_SH | LOCK_NB) == 0 { return nil }
    let holder = LockHolder(of: descriptor, recordedPID: readPid(descriptor))
    if case .owner = holder { return holder }
    // Retry once: the holder may not have written its PID yet, or may have just exited.
    usleep(Limits.lockRetryMicroseconds)
    if flock(descriptor.rawValue, LOCK_SH | LOCK_NB) == 0 { return nil }
    return LockHolder(of: descriptor, recordedPID: readPid(descriptor))
  }

  private static func openFile(
    _ directory: String, create: Bool
  ) throws(DirectoryLockError) -> FileDescriptor {
    do {
      let descriptor = try posix("open", "lock") {
        try FileDescriptor.open(
          FilePath(directory).appending("lock"), create ? .readWrite : .readOnly,
          options: create ? [.create, .closeOnExec] : .closeOnExec,
          permissions: [.ownerReadWrite, .groupRead, .otherRead])
      }
      if create { FileOwnership.follow(directory, descriptor: descriptor.rawValue) }
      return descriptor
    } catch {
      throw .file(error)
    }
  }

  // Takes the exclusive lock, retrying if it is busy. `holder(of:)` briefly takes a shared lock to
  // inspect the directory, and a single attempt could mistake that for a running node.
  private static func acquire(
    _ descriptor: FileDescriptor, _ directory: String
  ) throws(DirectoryLockError) {
    for _ in 0..<Limits.lockAttempts {
      if flock(descriptor.rawValue, LOCK_EX | LOCK_NB) == 0 { return }
      let code = errno
      guard code == EWOULDBLOCK || code == EINTR else {
        throw .file(FileSystemError(Errno(rawValue: code), "flock", "lock"))
      }
      usleep(Limits.lockRetryMicroseconds)
    }
    throw .held(
      directory: directory, by: LockHolder(of: descriptor, recordedPID: readPid(descriptor)))
  }

  private static func write(
    _ numbers: [UInt64], _ descriptor: FileDescriptor
  ) throws(DirectoryLockError) {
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

  // The file has two lines: the PID and the file's creation time. Earlier releases wrote only the
  // PID.
  private static func readNumbers(_ descriptor: FileDescriptor) -> [UInt64] {
    let capacity = 48
    let bytes = [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
      let target = UnsafeMutableRawBufferPointer(buffer)
      count = (try? descriptor.read(fromAbsoluteOffset: 0, into: target)) ?? 0
    }
    return bytes.split(separator: 0x0A).compactMap { UInt64(String(decoding: $0, as: UTF8.self)) }
  }
}
