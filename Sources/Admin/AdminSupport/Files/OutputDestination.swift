internal import Glibc
internal import SystemPackage

/// The destination of a command's output, as named by the user.
///
/// Symbolic links are followed. Only a regular file may be replaced by renaming a new file over it.
/// Standard output (`-`), open descriptors, FIFOs and devices are treated as streams and written
/// directly.
package final class OutputDestination {
  /// The destination's name in messages.
  package let name: String
  /// The path of the output file, which may not exist yet. Nil if the destination is a stream.
  package let path: String?
  private let stream: FileDescriptor?

  private enum Kind {
    case file(String)
    /// A file descriptor that this process has inherited.
    case descriptor(CInt)
    case special
  }

  /// Resolves the destination, and opens it if it is a stream. Opening a FIFO blocks until it has a
  /// reader. Throws for a terminal, because the output is binary.
  package init(_ name: String) throws(CommandFailure) {
    self.name = name == "-" ? "standard output" : name
    let descriptor: CInt
    switch try Self.kind(of: name) {
    case .file(let file):
      (path, stream) = (file, nil)
      return
    case .descriptor(let number): descriptor = fcntl(number, F_DUPFD_CLOEXEC, 3)
    case .special: descriptor = open(name, O_WRONLY | O_TRUNC | O_NOCTTY | O_CLOEXEC)
    }
    guard descriptor >= 0 else { throw Self.failure(self.name, Errno(rawValue: errno)) }
    (path, stream) = (nil, FileDescriptor(rawValue: descriptor))
    guard isatty(descriptor) == 0 else {
      throw CommandFailure(
        "\(self.name) is a terminal, and the output is binary: redirect it, or specify a file",
        status: .usage)
    }
  }

  deinit { try? stream?.close() }

  /// Resolves `name` to the path of a regular file, and throws if it is a stream. Used for output
  /// that must be read back later.
  package static func regularFile(_ name: String) throws(CommandFailure) -> String {
    guard case .file(let path) = try kind(of: name) else {
      throw CommandFailure("\(name) is not a regular file: specify a regular file", status: .usage)
    }
    return path
  }

  /// Appends to the stream. A broken pipe is reported as an error, because the reading process has
  /// received only part of the output.
  package func write(_ bytes: [UInt8]) throws(CommandFailure) {
    do {
      try stream?.writeAll(bytes)
    } catch {
      throw CommandFailure("cannot write \(name): \(error); the output is incomplete")
    }
  }

  /// Flushes the stream with fsync(2). Does nothing if the stream cannot be synced, such as a pipe.
  package func sync() throws(CommandFailure) {
    guard let stream, fsync(stream.rawValue) != 0, errno != EINVAL, errno != EROFS else { return }
    throw Self.failure(name, Errno(rawValue: errno))
  }

  /// Whether the stream is the same file as the descriptor `other`.
  package func isShared(with other: CInt) -> Bool {
    var (own, others) = (stat(), stat())
    guard let stream, fstat(stream.rawValue, &own) == 0, fstat(other, &others) == 0 else {
      return false
    }
    return own.st_dev == others.st_dev && own.st_ino == others.st_ino
  }

  private static func kind(of name: String) throws(CommandFailure) -> Kind {
    guard name != "-" else { return .descriptor(STDOUT_FILENO) }
    guard !name.isEmpty else {
      throw CommandFailure(
        "the file name is empty; check for an unset shell variable", status: .usage)
    }
    // Let the kernel resolve the path first: it rejects loops, and links that fs.protected_symlinks
    // forbids.
    var status = stat()
    guard stat(name, &status) == 0 || errno == ENOENT || errno == ENOTDIR else {
      throw failure(name, Errno(rawValue: errno))
    }
    guard FileKind.of(name) != .directory, !name.hasSuffix("/") else {
      throw CommandFailure("\(name) is a directory: specify a file in it", status: .usage)
    }
    var path = FilePath(name)
    for _ in 0..<Limits.symbolicLinks {
      let parent = path.removingLastComponent()
      guard let directory = canonical(parent.isEmpty ? "." : parent.string),
        FileKind.of(directory) == .directory, let last = path.lastComponent?.string
      else {
        throw CommandFailure(
          "cannot write \(name): directory \(parent) does not exist", status: .usage)
      }
      // Paths such as /dev/stdout and /dev/fd/3 resolve to /proc/self/fd. Write to the descriptor
      // instead of replacing the file by a rename, because the parent process expects the data in
      // the file that it has already opened.
      if directory == canonical("/proc/self/fd"), let number = CInt(last) {
        return .descriptor(number)
      }
      if directory.hasPrefix("/proc/") { return .special }
      path = FilePath(directory).appending(last)
      guard let target = linkTarget(path) else {
        return FileKind.of(path.string) == .stream ? .special : .file(path.string)
      }
      path = FilePath(directory).pushing(target)
    }
    throw failure(name, .tooManySymbolicLinkLevels)
  }

  private static func canonical(_ path: String) -> String? {
    guard let resolved = realpath(path, nil) else { return nil }
    defer { free(resolved) }
    return String(cString: resolved)
  }

  private static func linkTarget(_ path: FilePath) -> FilePath? {
    var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
    let length = readlink(path.string, &buffer, buffer.count)
    return length > 0 ? FilePath(String(decoding: buffer[..<length], as: UTF8.self)) : nil
  }

  private static func failure(_ name: String, _ error: Errno) -> CommandFailure {
    CommandFailure("cannot write \(name): \(error)")
  }
}
