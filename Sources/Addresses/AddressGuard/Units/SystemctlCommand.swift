import ChildProcesses
import Determinism
import Glibc
import LinuxNetwork
internal import ProcessSupport

/// A run of systemctl or systemd-run that is polled, never waited for.
final class SystemctlCommand {
  private let name: String
  private let process: ChildProcess
  private let deadline: Instant
  private let reader: Int32
  private var output: [UInt8] = []
  private var isAtEnd = false

  /// Becomes readable when there is progress. Nil once only the exit status is outstanding.
  var descriptor: Int32? { isAtEnd ? nil : reader }

  init(
    _ arguments: [String], program: String = "systemctl",
    timeout: TimeSpan = Limits.systemctlTimeout
  ) throws(SystemError) {
    var ends: [Int32] = [-1, -1]
    guard pipe(&ends) == 0 else { throw SystemError("cannot create a pipe for systemctl") }
    defer { close(ends[1]) }
    _ = fcntl(ends[0], F_SETFL, O_NONBLOCK)
    let invocation = ProcessInvocation(
      [program, "--no-ask-password"] + arguments,
      environment: ["NOTIFY_SOCKET": nil, "SYSTEMD_COLORS": "0", "SYSTEMD_LOG_LEVEL": "err"])
    do throws(SpawnError) {
      process = try ChildProcess(invocation, as: .task, log: "/proc/self/fd/\(ends[1])")
    } catch {
      close(ends[0])
      throw SystemError(message: error.description)
    }
    (name, reader, deadline) = (
      program == "systemctl" ? "systemctl \(arguments.first ?? "")" : program, ends[0],
      BootClock.now() + timeout
    )
  }

  deinit {
    process.kill()
    close(reader)
  }

  /// The output, or nil while the command runs.
  func result() throws(SystemError) -> String? {
    let status = process.exitStatus()
    let code = UnitFileAccess.drain(reader, into: &output)
    guard code == 0 || code == EAGAIN else { throw SystemError(name, code: code) }
    isAtEnd = code == 0
    guard let status else {
      if BootClock.now() < deadline { return nil }
      throw SystemError(message: "\(name) timed out")
    }
    let text = String(decoding: output, as: UTF8.self)
    guard status == .exited(0) else {
      throw SystemError(
        message: "\(name): \(text.split(separator: "\n").last ?? "failed")")
    }
    return text
  }
}
