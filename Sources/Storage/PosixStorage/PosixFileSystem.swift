internal import DurableFiles
internal import Glibc
internal import SystemPackage
public import WriteAheadLog

/// A data directory on a real disk.
///
/// Files are created with mode 0600 and directories with 0700, however permissive the umask. Files
/// created by root belong to the owner of their directory. Interrupted calls and short reads and
/// writes are retried. `ENOSPC`, `EDQUOT` and `EFBIG` become errors with a `shortage`.
public struct PosixFileSystem: FileSystem, Sendable {
  /// The mode in which files are opened. Inspection tools use `readOnly`.
  public enum Access: Sendable {
    case readWrite, readOnly
  }

  /// The data directory.
  public let root: String
  private let access: Access
  /// If set, opening or changing a file fails while `root` no longer names the locked directory.
  package var keeper: DataDirectoryKeeper?

  /// - Parameter root: the path of the data directory. All methods except `makeRoot` require the
  ///   directory to exist.
  public init(root: String, access: Access = .readWrite) {
    self.root = root
    self.access = access
  }

  /// Durably creates the data directory and any missing parents.
  ///
  /// If the data directory already exists, its parent is still synced, because the process that
  /// created the directory may have crashed before syncing. In that case only, the sync is skipped
  /// if the parent is not readable.
  public func makeRoot() throws(FileSystemError) {
    var current = FilePath(root).isAbsolute ? FilePath("/") : FilePath(".")
    for component in FilePath(root).components {
      let parent = current
      current.append(component)
      if try makeDirectory(current) {
        try syncDirectory(at: parent)
      } else if current == FilePath(root) {
        try? syncDirectory(at: parent)
      }
    }
  }

  /// Creates a file with O_CREAT and O_EXCL, so it fails if the path exists.
  public func create(_ path: String) throws(FileSystemError) -> PosixFile {
    let file = try openFile(path, .readWrite, [.create, .exclusiveCreate, .closeOnExec])
    file.inheritOwner(absolute(path).removingLastComponent().string)
    return file
  }

  /// Opens an existing file with this file system's access mode.
  public func open(_ path: String) throws(FileSystemError) -> PosixFile {
    try openFile(path, access == .readWrite ? .readWrite : .readOnly, .closeOnExec)
  }

  private func openFile(
    _ path: String, _ mode: FileDescriptor.AccessMode, _ options: FileDescriptor.OpenOptions
  ) throws(FileSystemError) -> PosixFile {
    let full = try owned(path)
    let descriptor = try posix("open", path, on: root) {
      try FileDescriptor.open(full, mode, options: options, permissions: .ownerReadWrite)
    }
    return PosixFile(descriptor, path: path, root: root)
  }

  /// Whether the existing file at `path` supports O_DIRECT (open(2)). If not,
  /// `PosixFile.writeThrough` silently uses buffered I/O.
  public func passesPageCache(_ path: String) -> Bool {
    guard
      let descriptor = try? FileDescriptor.open(
        absolute(path), .readOnly, options: [.closeOnExec, DirectIOWriter.directIOOption])
    else { return false }
    try? descriptor.close()
    return true
  }

  /// Shrinks the file in steps with ftruncate(2) and fdatasync(2). A file system mounted with
  /// `discard` (ext4(5), xfs(5)) trims all freed blocks at once, and hundreds of MiB stall a disk
  /// for tens of milliseconds.
  ///
  /// Skipped if the file is open elsewhere (detected with F_SETLEASE, fcntl(2)) or has another hard
  /// link, which may be a backup.
  public func giveBackBlocks(of path: String) throws(FileSystemError) {
    let file: PosixFile
    do {
      file = try openFile(path, .readWrite, .closeOnExec)
    } catch {
      guard case .notFound = error else { throw error }
      return
    }
    guard file.isExclusivelyOwned() else { return }
    var size = try file.size()
    while size > Limits.shrinkStep {
      // Keep the size aligned: truncating within a block would force a write.
      size = (size - 1) / Limits.shrinkStep * Limits.shrinkStep
      try file.truncate(to: size)
      try file.endStep()
    }
  }

  /// Calls mkdir(2). An existing directory is not an error.
  public func createDirectory(_ path: String) throws(FileSystemError) {
    _ = try makeDirectory(owned(path))
  }

  /// Returns the names in a directory, unsorted and without "." and "..".
  public func list(_ path: String) throws(FileSystemError) -> [String] {
    guard let stream = opendir(absolute(path).string) else {
      throw FileSystemError(Errno(rawValue: errno), "opendir", path)
    }
    defer { closedir(stream) }
    var names: [String] = []
    while true {
      errno = 0
      guard let entry = readdir(stream) else {
        guard errno == 0 else { throw FileSystemError(Errno(rawValue: errno), "readdir", path) }
        return names
      }
      let name = Self.name(of: entry)
      if name != ".", name != ".." { names.append(name) }
    }
  }

  static func name(of entry: UnsafeMutablePointer<dirent>) -> String {
    withUnsafePointer(to: &entry.pointee.d_name) { field in
      field.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) { String(cString: $0) }
    }
  }

  /// Atomically renames a file with rename(2), replacing any existing target.
  public func rename(_ path: String, to target: String) throws(FileSystemError) {
    guard Glibc.rename(try owned(path).string, absolute(target).string) == 0 else {
      throw FileSystemError(Errno(rawValue: errno), "rename", path)
    }
  }

  /// Removes a file with unlink(2).
  public func remove(_ path: String) throws(FileSystemError) {
    guard unlink(try owned(path).string) == 0 else {
      throw FileSystemError(Errno(rawValue: errno), "unlink", path)
    }
  }

  /// Makes the directory's entries durable with fsync(2).
  public func syncDirectory(_ path: String) throws(FileSystemError) {
    try syncDirectory(at: absolute(path))
  }

  /// The free disk space in bytes available to an unprivileged process, from statvfs(3).
  public func freeSpace() throws(FileSystemError) -> Int {
    guard let usage = VolumeUsage(of: root) else {
      throw FileSystemError(Errno(rawValue: errno), "statvfs", "")
    }
    return usage.freeBytes
  }

  /// The out-of-space error for `path`. It mentions the blocks reserved for root, if there are
  /// many.
  public func lackOfSpace(for path: String) -> FileSystemError {
    FileSystemError(.noSpace, "write", path, on: root)
  }

  /// A status warning, to follow the node's name, if the file system is running out of inodes.
  package var inodeWarning: String? {
    guard let free = VolumeUsage(of: root)?.freeInodes, free < Limits.freeInodeWarningThreshold
    else { return nil }
    return "has only \(free) free inodes on its data volume: \(SpaceShortage.inodes.remedy)"
  }

  /// A status warning, to follow the node's name, if `RLIMIT_FSIZE` is too low for a log segment or
  /// a snapshot.
  package static func fileSizeWarning(snapshot bytes: UInt64?) -> String? {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_FSIZE.rawValue), &limit) == 0,
      limit.rlim_cur < max(UInt64(LogOptions().segmentSize), bytes ?? 0)
    else { return nil }
    return "has a file size limit of \(limit.rlim_cur >> 20) MiB, less than a log segment or a "
      + "snapshot may need: \(SpaceShortage.fileSize.remedy)"
  }

  /// Calls stat(2).
  public func status(of path: String) throws(FileSystemError) -> FileStatus {
    var status = stat()
    guard stat(try owned(path).string, &status) == 0 else {
      throw FileSystemError(Errno(rawValue: errno), "stat", path)
    }
    return FileStatus(id: UInt64(status.st_ino), size: Int(status.st_size))
  }

  private func owned(_ path: String) throws(FileSystemError) -> FilePath {
    guard keeper?.displaced == nil else { throw .notFound(path: path) }
    return absolute(path)
  }

  private func absolute(_ path: String) -> FilePath {
    path.isEmpty ? FilePath(root) : FilePath(root).appending(path)
  }

  /// Returns true if the directory was created, false if it already existed.
  private func makeDirectory(_ path: FilePath) throws(FileSystemError) -> Bool {
    guard mkdir(path.string, 0o700) != 0 else {
      DirectoryOwner(of: path.removingLastComponent().string)?.assign(to: path.string)
      return true
    }
    guard errno == EEXIST else {
      let (code, parent) = (Errno(rawValue: errno), path.removingLastComponent().string)
      throw FileSystemError(code, "mkdir", path.string, on: parent)
    }
    return false
  }

  private func syncDirectory(at path: FilePath) throws(FileSystemError) {
    try posix("fsync of the directory", path.string) {
      let descriptor = try FileDescriptor.open(
        path, .readOnly, options: [.directory, .closeOnExec])
      try descriptor.closeAfter {
        guard fsync(descriptor.rawValue) == 0 else { throw Errno(rawValue: errno) }
      }
    }
  }
}
