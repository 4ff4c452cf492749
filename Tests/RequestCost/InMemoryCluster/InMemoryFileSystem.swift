import BinaryCodec
import Glibc
import WriteAheadLog

/// An in-memory data directory, so that the count covers the log's code but no disk I/O.
final class InMemoryFileSystem: FileSystem {
  private var files: [String: InMemoryFile] = [:]
  private var directories: Set<String> = []

  func create(_ path: String) throws(FileSystemError) -> InMemoryFile {
    guard files[path] == nil else { throw .exists(path: path) }
    let file = InMemoryFile()
    files[path] = file
    return file
  }

  func open(_ path: String) throws(FileSystemError) -> InMemoryFile {
    guard let file = files[path] else { throw .notFound(path: path) }
    return file
  }

  func createDirectory(_ path: String) throws(FileSystemError) { directories.insert(path) }

  func list(_ path: String) throws(FileSystemError) -> [String] {
    let directory = path.isEmpty ? "" : path + "/"
    return (Array(files.keys) + directories).filter { $0.hasPrefix(directory) }
      .map { String($0.dropFirst(directory.count)) }.filter { !$0.contains("/") }.sorted()
  }

  func rename(_ path: String, to target: String) throws(FileSystemError) {
    files[target] = try open(path)
    files[path] = nil
  }

  func remove(_ path: String) throws(FileSystemError) {
    _ = try open(path)
    files[path] = nil
  }

  func giveBackBlocks(of path: String) throws(FileSystemError) {}

  func syncDirectory(_ path: String) throws(FileSystemError) {}

  func freeSpace() throws(FileSystemError) -> Int { 1 << 40 }
}

/// A file backed by one calloc(3) allocation, whose pages the kernel zeroes on first use.
final class InMemoryFile: StoredFile {
  private var buffer = UnsafeMutableRawBufferPointer(start: nil, count: 0)

  deinit { free(buffer.baseAddress) }

  func size() throws(FileSystemError) -> Int { buffer.count }

  func read(_ count: Int, at offset: Int) throws(FileSystemError) -> [UInt8] {
    Array(buffer[min(offset, buffer.count)..<min(offset + count, buffer.count)])
  }

  func write(_ bytes: Bytes, at offset: Int) throws(FileSystemError) {
    if offset + bytes.count > buffer.count { try truncate(to: offset + bytes.count) }
    UnsafeMutableRawBufferPointer(rebasing: buffer[offset...]).copyBytes(from: bytes)
  }

  func allocate(_ size: Int, rest: (Int) -> Void) throws(FileSystemError) {
    free(buffer.baseAddress)
    buffer = UnsafeMutableRawBufferPointer(start: calloc(size, 1), count: size)
  }

  func truncate(to size: Int) throws(FileSystemError) {
    let old = buffer
    buffer = UnsafeMutableRawBufferPointer(start: calloc(size, 1), count: size)
    buffer.copyBytes(from: old.prefix(size))
    free(old.baseAddress)
  }

  func sync() throws(FileSystemError) {}
}
