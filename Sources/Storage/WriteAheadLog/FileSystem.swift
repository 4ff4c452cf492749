public import BinaryCodec

/// Abstracts file access within one data directory.
///
/// Calls are synchronous: a single thread owns the log, in production and in simulation. Paths are
/// relative to the data directory and separated by "/"; "" is the directory itself. Only POSIX
/// guarantees apply: data is durable after `sync`, and directory entries after `syncDirectory`.
/// Until then a crash may keep any subset of sectors and entries.
public protocol FileSystem {
  /// An open file, closed when its last reference is released.
  associatedtype File: StoredFile

  /// Creates an empty file, open for reading and writing. Throws `.exists` if the path already
  /// exists.
  func create(_ path: String) throws(FileSystemError) -> File

  /// Opens an existing file, or throws `.notFound`.
  func open(_ path: String) throws(FileSystemError) -> File

  /// Describes the file that `path` names now, or throws `.notFound`.
  func status(of path: String) throws(FileSystemError) -> FileStatus

  /// Creates a directory if it does not exist.
  func createDirectory(_ path: String) throws(FileSystemError)

  /// The names in a directory, in no order, without "." and "..".
  func list(_ path: String) throws(FileSystemError) -> [String]

  /// Atomically renames a file, replacing any existing target.
  func rename(_ path: String, to target: String) throws(FileSystemError)

  /// Removes a file. Throws `.notFound` if it does not exist.
  func remove(_ path: String) throws(FileSystemError)

  /// Durably frees a large file's blocks in small steps before its removal, because freeing them
  /// all at once can stall other I/O. A file that is open or has another hard link is left intact.
  /// May be a no-op.
  func giveBackBlocks(of path: String) throws(FileSystemError)

  /// Makes the names in a directory durable: creations, renames and removals (fsync(2) on the
  /// directory).
  func syncDirectory(_ path: String) throws(FileSystemError)

  /// Bytes that this process may still write to the disk.
  func freeSpace() throws(FileSystemError) -> Int

  /// The error for a file that does not fit into `freeSpace`.
  func lackOfSpace(for path: String) -> FileSystemError
}

/// An open file of a `FileSystem`. Offsets and sizes are in bytes.
public protocol StoredFile {
  /// Length of the file.
  func size() throws(FileSystemError) -> Int

  /// Reads `count` bytes at `offset`, or fewer at the end of the file.
  func read(_ count: Int, at offset: Int) throws(FileSystemError) -> [UInt8]

  /// Reads into `buffer`, reusing its memory if it is large enough. Useful for reading a
  /// large file in parts.
  func read(_ count: Int, at offset: Int, into buffer: inout [UInt8]) throws(FileSystemError)

  /// Writes all of `bytes` at `offset`, in one system call where the system allows it.
  func write(_ bytes: Bytes, at offset: Int) throws(FileSystemError)

  /// Writes `bytes`, bypassing the page cache if the file system allows it. Use this for data that
  /// ends at a sector boundary and is not read until the node restarts. If `offset` is inside a
  /// sector, that whole sector is rewritten, and its bytes before `offset` are preserved.
  func writeThrough(_ bytes: Bytes, at offset: Int) throws(FileSystemError)

  /// Sets the file length to `size` and fills it with zeros, so that later writes need no
  /// allocation or metadata update. Not durable before `sync`.
  /// - Parameter rest: called with the length of each chunk written, so that the caller can
  ///   throttle.
  func allocate(_ size: Int, rest: (_ bytes: Int) -> Void) throws(FileSystemError)

  /// Like `allocate` for an empty file, but in constant time. The first write to each block may
  /// then be slower.
  func reserve(_ size: Int) throws(FileSystemError)

  /// Ends one step of a large background write, so that its data does not pile up and delay the
  /// log's syncs. Promises no durability. A failure counts as one of `sync`.
  func endStep() throws(FileSystemError)

  /// Truncates or extends the file to `size`.
  func truncate(to size: Int) throws(FileSystemError)

  /// Makes content and size durable (fdatasync(2)). A failure must not be retried: the file's
  /// content is then unknown.
  func sync() throws(FileSystemError)
}

extension StoredFile {
  /// Preallocates the file without throttling.
  public func allocate(_ size: Int) throws(FileSystemError) { try allocate(size) { _ in } }

  /// Default implementation that also writes the zeros.
  public func reserve(_ size: Int) throws(FileSystemError) { try allocate(size) }

  /// Default implementation that syncs every step.
  public func endStep() throws(FileSystemError) { try sync() }

  /// Default implementation that does not reuse the buffer.
  public func read(
    _ count: Int, at offset: Int, into buffer: inout [UInt8]
  ) throws(FileSystemError) {
    buffer = try read(count, at: offset)
  }

  /// Default implementation for file systems without a page cache.
  public func writeThrough(_ bytes: Bytes, at offset: Int) throws(FileSystemError) {
    try write(bytes, at: offset)
  }
}

extension FileSystem {
  /// Default implementation, which cannot tell a file from one that has replaced it.
  public func status(of path: String) throws(FileSystemError) -> FileStatus {
    FileStatus(id: 0, size: try open(path).size())
  }

  func statusIfExists(of path: String) throws(FileSystemError) -> FileStatus? {
    do { return try status(of: path) } catch {
      guard case .notFound = error else { throw error }
      return nil
    }
  }

  /// Default implementation for file systems without reserved blocks.
  public func lackOfSpace(for path: String) -> FileSystemError { .noSpace(path: path) }

  /// Whether `path` names something that can be opened.
  func exists(_ path: String) throws(FileSystemError) -> Bool {
    do {
      _ = try open(path)
      return true
    } catch {
      guard case .notFound = error else { throw error }
      return false
    }
  }

  func removeIfExists(_ path: String) throws(FileSystemError) {
    do {
      try remove(path)
    } catch {
      guard case .notFound = error else { throw error }
    }
  }
}

extension FileSystem {
  /// Replaces a small file, atomically and durably.
  package func replace(_ name: String, with bytes: [UInt8]) throws(LogError) {
    let partial = name + ".partial"
    do throws(FileSystemError) {
      try removeIfExists(partial)
      let file = try create(partial)
      try file.write(bytes[...], at: 0)
      try file.sync()
      try rename(partial, to: name)
      try syncDirectory(name.split(separator: "/").dropLast().joined(separator: "/"))
    } catch {
      throw LogError(error)
    }
  }
}
