public import BinaryCodec

/// The port to the disk: one data directory.
///
/// Synchronous, because the log is: in production one thread owns it, in simulation one seed does.
/// Paths are relative to the data directory, separated by "/"; "" is the directory itself. An
/// implementation promises what POSIX does and no more: written bytes are durable after `sync`,
/// names after `syncDirectory`; until then a crash may keep any part of them, sector by sector and
/// name by name.
public protocol FileSystem {
  /// An open file; closed when its last reference goes.
  associatedtype File: StoredFile

  /// A new, empty file, readable and writable; `.exists` when the name is taken.
  func create(_ path: String) throws(FileFault) -> File

  /// A file that exists; `.notFound` when it does not.
  func open(_ path: String) throws(FileFault) -> File

  /// Makes a directory unless it is there.
  func createDirectory(_ path: String) throws(FileFault)

  /// The names in a directory, in no order, without "." and "..".
  func list(_ path: String) throws(FileFault) -> [String]

  /// Gives a file another name, atomically, replacing what had that name.
  func rename(_ path: String, to target: String) throws(FileFault)

  /// Removes a file; `.notFound` when there is none.
  func remove(_ path: String) throws(FileFault)

  /// Prepares the removal of a large file: frees its blocks durably, a few at a time, where freeing
  /// all at once would make others wait for the disk. A file that somebody has open, or that has
  /// another name, stays whole. May do nothing.
  func giveBackBlocks(of path: String) throws(FileFault)

  /// Makes the names in a directory durable: creations, renames and removals (fsync(2) on the
  /// directory).
  func syncDirectory(_ path: String) throws(FileFault)

  /// Bytes that this process may still write to the disk.
  func freeSpace() throws(FileFault) -> Int
}

/// An open file of a `FileSystem`. Offsets and sizes are in bytes.
public protocol StoredFile {
  /// Length of the file.
  func size() throws(FileFault) -> Int

  /// The bytes at `offset`: as many as asked for, fewer only where the file ends.
  func read(_ count: Int, at offset: Int) throws(FileFault) -> [UInt8]

  /// The same into `buffer`, whose memory is reused if it fits: for reading one large file after
  /// the other.
  func read(_ count: Int, at offset: Int, into buffer: inout [UInt8]) throws(FileFault)

  /// Writes all of `bytes` at `offset`, in one system call where the system allows it.
  func write(_ bytes: Bytes, at offset: Int) throws(FileFault)

  /// The same for bytes that end at a sector boundary and that nobody reads before the next start.
  /// They bypass the page cache where the file system allows it. The sector in which they begin is
  /// written whole, with what it already has before them.
  func writeThrough(_ bytes: Bytes, at offset: Int) throws(FileFault)

  /// Makes the file `size` bytes long and writes zeros to all of it, so that later writes inside it
  /// need neither space nor metadata. Not durable before `sync`.
  /// - Parameter rest: called after each run of zeros with its length; a caller that is in no hurry
  ///   waits there.
  func allocate(_ size: Int, rest: (_ bytes: Int) -> Void) throws(FileFault)

  /// Cuts or extends the file to `size`.
  func truncate(to size: Int) throws(FileFault)

  /// Makes content and size durable (fdatasync(2)). A failure is final: see `FileFault.io`.
  func sync() throws(FileFault)
}

extension StoredFile {
  /// The same without a rest.
  public func allocate(_ size: Int) throws(FileFault) { try allocate(size) { _ in } }

  /// For file systems that cannot reuse the memory.
  public func read(
    _ count: Int, at offset: Int, into buffer: inout [UInt8]
  ) throws(FileFault) {
    buffer = try read(count, at: offset)
  }

  /// For file systems without a page cache.
  public func writeThrough(_ bytes: Bytes, at offset: Int) throws(FileFault) {
    try write(bytes, at: offset)
  }
}

extension FileSystem {
  /// Whether `path` names something that can be opened.
  func exists(_ path: String) throws(FileFault) -> Bool {
    do {
      _ = try open(path)
      return true
    } catch {
      guard case .notFound = error else { throw error }
      return false
    }
  }

  /// Removes a file if it is there.
  func discard(_ path: String) throws(FileFault) {
    do {
      try remove(path)
    } catch {
      guard case .notFound = error else { throw error }
    }
  }
}

extension FileSystem {
  /// Replaces a small file in the root directory, atomically and durably.
  func replace(_ name: String, with bytes: [UInt8]) throws(LogFault) {
    let partial = name + ".partial"
    do throws(FileFault) {
      try discard(partial)
      let file = try create(partial)
      try file.write(bytes[...], at: 0)
      try file.sync()
      try rename(partial, to: name)
      try syncDirectory("")
    } catch {
      throw LogFault(error)
    }
  }
}
