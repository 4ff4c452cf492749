internal import BinaryCodec
internal import DurableFiles
internal import FoundationEssentials
internal import Glibc

/// A value in a file for the user's editor. The file has a private directory, because editors put
/// their swap and backup files beside it.
struct ValueDraft {
  let path: String
  private let directory: String
  private let original: Bytes

  /// - Parameter name: The file's name, from which editors choose the syntax.
  init(_ value: Bytes, name: String) throws {
    let parent = Environment.current.lookUp("TMPDIR").flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
    var template = Array("\(parent)/kvctl-edit-XXXXXX".utf8CString)
    guard
      let made = template.withUnsafeMutableBufferPointer({
        $0.baseAddress.flatMap { mkdtemp($0) }.map { String(cString: $0) }
      })
    else {
      let cause = String(cString: strerror(errno))
      throw CommandFailure("cannot create a directory in \(parent): \(cause); set TMPDIR")
    }
    (directory, path, original) = (made, "\(made)/\(name)", value)
    do { try save(value) } catch {
      remove()
      throw CommandFailure("\(error); set TMPDIR to a directory with enough free space")
    }
  }

  func save(_ value: Bytes) throws { try DurableFile.write(value, to: path, mode: 0o600) }

  func remove() { try? FileManager.default.removeItem(atPath: directory) }

  /// The file's contents, without the final newline that editors add if the value had none.
  func read() throws -> Bytes {
    let text = try InputFile(path).readAll(limit: Limits.inputBytes)
    guard text.last == 0x0a, original.last != 0x0a else { return text }
    return text.dropLast(text.dropLast().last == 0x0d && original.last != 0x0d ? 2 : 1)
  }

  /// Runs the editor, a shell command, and returns whether it succeeded. This does not use
  /// `ForegroundCommand`, which would kill a window or a server that the editor leaves running.
  func open(in editor: String) -> Bool {
    // Ctrl-C is the editor's to handle. It needs the terminal even if kvctl's output is piped.
    let redirection = Terminal.Stream.output.isTerminal ? "" : "exec >&2; "
    let script = "trap : INT QUIT; \(redirection)\(editor) \"$1\""
    let handlers = [SIGINT, SIGQUIT].map { ($0, signal($0, SIG_IGN)) }
    defer { for (number, handler) in handlers { signal(number, handler) } }
    var (attributes, none, all) = (posix_spawnattr_t(), sigset_t(), sigset_t())
    sigfillset(&all)
    posix_spawnattr_init(&attributes)
    posix_spawnattr_setsigmask(&attributes, &none)
    posix_spawnattr_setsigdefault(&attributes, &all)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))
    let words: [String] = ["sh", "-c", script, "sh", path]
    let arguments = words.map { strdup($0) } + [nil]
    defer { for argument in arguments { free(argument) } }
    var (pid, status): (pid_t, Int32) = (0, -1)
    guard posix_spawn(&pid, "/bin/sh", nil, &attributes, arguments, environ) == 0 else {
      return false
    }
    while waitpid(pid, &status, 0) < 0, errno == EINTR {}
    return status == 0
  }
}
