package import BinaryCodec
internal import Glibc
internal import SystemPackage

/// A file, or standard input when its name is `-`, read in chunks.
package struct InputFile: ~Copyable {
  private let descriptor: FileDescriptor
  private let isOwned: Bool
  /// The offset that `rewind` returns to, or nil if the input is not seekable, such as a pipe.
  private let start: Int64?
  let name: String
  private let monitor: any ProgressMonitor

  /// Opens `path` for reading.
  /// - Parameter monitor: Polled while waiting for input, so that the user can interrupt the wait.
  package init(_ path: String, monitor: any ProgressMonitor) throws(CommandFailure) {
    self.monitor = monitor
    name = path == "-" ? "standard input" : path
    isOwned = path != "-"
    if isOwned {
      do {
        descriptor = try FileDescriptor.open(FilePath(path), .readOnly, options: [.closeOnExec])
      } catch {
        throw CommandFailure("cannot open \(path): \(error)")
      }
    } else {
      descriptor = .standardInput
    }
    start = Self.size(of: descriptor) == nil ? nil : try? descriptor.seek(offset: 0, from: .current)
  }

  deinit { if isOwned { try? descriptor.close() } }

  /// Whether `path` is a regular file: a pipe or standard input can be read only once.
  package static func canBeReread(_ path: String) -> Bool {
    var status = stat()
    return path != "-" && stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
  }

  var isSeekable: Bool { start != nil }

  /// Seeks back to the initial offset. Throws unless `isSeekable`.
  func rewind() throws(CommandFailure) {
    guard let start, (try? descriptor.seek(offset: start, from: .start)) != nil else {
      throw CommandFailure(
        "cannot read \(name) a second time; save the input to a regular file first")
    }
  }

  /// The file's size in bytes, or nil if it is unknown, as for a pipe.
  var size: Int? { Self.size(of: descriptor) }

  private static func size(of descriptor: FileDescriptor) -> Int? {
    guard let offset = try? descriptor.seek(offset: 0, from: .current),
      let end = try? descriptor.seek(offset: 0, from: .end),
      (try? descriptor.seek(offset: offset, from: .start)) != nil
    else { return nil }
    return Int(end)
  }

  /// The next chunk, at most `count` bytes; empty at the end.
  func read(_ count: Int = 256 << 10) throws(CommandFailure) -> [UInt8] {
    while !isReady {
      guard !monitor.isInterrupted else {
        throw CommandFailure("interrupted while waiting for \(name)")
      }
    }
    do {
      return try [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
        filled = try descriptor.read(into: UnsafeMutableRawBufferPointer(buffer))
      }
    } catch {
      throw CommandFailure("cannot read \(name): \(error)")
    }
  }

  /// Whether `read` would not block. Polls for up to 100 ms, or until a signal arrives.
  private var isReady: Bool {
    var request = pollfd(fd: descriptor.rawValue, events: Int16(POLLIN), revents: 0)
    let found = poll(&request, 1, 100)
    return found > 0 || (found < 0 && errno != EINTR)
  }

  /// Reads the rest of the input. Throws if it exceeds `limit` bytes.
  package func readAll(limit: Int) throws(CommandFailure) -> Bytes {
    var bytes: [UInt8] = []
    while true {
      let chunk = try read()
      if chunk.isEmpty { return bytes[...] }
      guard bytes.count + chunk.count <= limit else {
        throw CommandFailure("\(name) exceeds the limit of \(limit) bytes")
      }
      bytes += chunk
    }
  }
}
