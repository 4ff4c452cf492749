internal import AdminSupport
internal import BinaryCodec
internal import ChildProcesses
internal import Glibc
internal import SystemPackage

/// A command that the user gave after `--`. It shares kvctl's terminal and outputs.
struct UserCommand {
  let words: [String]
  /// Changes to kvctl's environment. Nil, or a value that Linux cannot pass, removes the variable.
  var environment: [String: String?] = [:]
  /// Its standard input; nil: kvctl's.
  var input: Bytes?
  /// The time from the first signal that stops it to SIGKILL.
  var gracePeriod: Duration

  /// - Parameter deadline: when it is killed with its descendants, whatever becomes of kvctl.
  func start(deadline: ContinuousClock.Instant? = nil) throws(CommandFailure) -> RunningCommand {
    let file = try input.map { bytes throws(CommandFailure) in try Self.file(of: bytes) }
    defer { if let file { fclose(file) } }
    let invocation = Invocation(
      words, environment: environment.mapValues { $0.flatMap(Self.passable) },
      input: file.map { fileno($0) })
    do throws(SpawnError) {
      return RunningCommand(
        try ProcessTree(invocation, deadline: deadline), gracePeriod: gracePeriod)
    } catch {
      throw CommandFailure(error.description)
    }
  }

  /// A variable holds no zero byte, and at most 128 KiB.
  private static func passable(_ value: String) -> String? {
    value.utf8.count <= Limits.variableBytes && !value.utf8.contains(0) ? value : nil
  }

  /// An unnamed file with these bytes: unlike a pipe, it needs no writer while the command reads.
  private static func file(
    of bytes: Bytes
  ) throws(CommandFailure) -> UnsafeMutablePointer<FILE> {
    guard let file = tmpfile() else {
      throw CommandFailure("cannot create a temporary file: \(Errno(rawValue: errno))")
    }
    let written = bytes.withUnsafeBytes { fwrite($0.baseAddress, 1, $0.count, file) }
    guard written == bytes.count, fflush(file) == 0, lseek(fileno(file), 0, SEEK_SET) == 0 else {
      fclose(file)
      throw CommandFailure("cannot write a temporary file: \(Errno(rawValue: errno))")
    }
    return file
  }
}
