internal import AdminSupport
internal import BinaryCodec
internal import ChildProcesses
internal import Glibc
internal import SystemPackage

/// A command that the user gave after `--`. It shares kvctl's terminal and outputs.
struct UserCommand {
  let arguments: [String]
  /// Changes to kvctl's environment. Nil, or a value that Linux cannot pass, removes the variable.
  var environment: [String: String?] = [:]
  /// The command's standard input, or nil to inherit kvctl's.
  var input: Bytes?
  /// The time between the first termination signal and SIGKILL.
  var gracePeriod: Duration

  /// - Parameter deadline: When the command and its descendants are killed, even if kvctl hangs or
  ///   dies.
  func start(deadline: ContinuousClock.Instant? = nil) throws(CommandFailure) -> RunningCommand {
    let file = try input.map { bytes throws(CommandFailure) in try Self.file(of: bytes) }
    defer { if let file { fclose(file) } }
    let invocation = ProcessInvocation(
      arguments, environment: environment.mapValues { $0.flatMap(Self.validEnvironmentValue) },
      input: file.map { fileno($0) })
    do throws(SpawnError) {
      return RunningCommand(
        try ProcessTree(invocation, deadline: deadline), gracePeriod: gracePeriod)
    } catch {
      throw CommandFailure(error.description)
    }
  }

  /// Returns nil if the value contains a NUL byte or is too large for an environment variable.
  private static func validEnvironmentValue(_ value: String) -> String? {
    value.utf8.count <= Limits.variableBytes && !value.utf8.contains(0) ? value : nil
  }

  /// Creates an unnamed temporary file containing `bytes`, for the command's standard input. A pipe
  /// would require writing concurrently while the command reads.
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
