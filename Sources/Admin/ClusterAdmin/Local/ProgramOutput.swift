internal import AdminSupport
internal import ChildProcesses
internal import Glibc
internal import PosixStorage

/// What a program that has ended wrote to its standard output and standard error.
struct ProgramOutput {
  let succeeded: Bool
  let lines: [String]

  var text: String { lines.joined(separator: " ") }

  /// Runs the program. It is killed after `timeout`, or when `monitor` is interrupted.
  init(
    _ arguments: [String], timeout: Duration? = nil,
    monitor: any ProgressMonitor = NoOpProgressMonitor()
  ) async throws(CommandFailure) {
    // /run is in memory, so this also works when the disk is full.
    var template = Array("\(geteuid() == 0 ? "/run" : "/tmp")/kvctl-XXXXXX".utf8CString)
    let file = mkstemp(&template)
    let log = String(decoding: template.dropLast().map { UInt8($0) }, as: UTF8.self)
    guard file >= 0 else {
      throw CommandFailure("cannot create \(log): \(String(cString: strerror(errno)))")
    }
    close(file)
    defer { unlink(log) }
    let process: ChildProcess
    do throws(SpawnError) {
      process = try ChildProcess(ProcessInvocation(arguments), as: .daemon, log: log)
    } catch {
      throw CommandFailure(error.description)
    }
    let deadline = timeout.map { ContinuousClock.now + $0 }
    while process.exitStatus() == nil {
      guard !monitor.isInterrupted, deadline.map({ .now < $0 }) != false else {
        process.kill()
        throw CommandFailure(monitor.isInterrupted ? "interrupted" : "\(arguments[0]) timed out")
      }
      try? await Task.sleep(for: .milliseconds(20))
    }
    succeeded = process.exitStatus() == .exited(0)
    lines = ProcFileReader.lines(log).map(String.init)
  }

  /// Runs a read-only helper program and returns its output lines. Throws unless it succeeds.
  static func lines(of arguments: [String]) async throws(CommandFailure) -> [String] {
    let output = try await ProgramOutput(arguments, timeout: Limits.reportTimeout)
    guard output.succeeded else { throw CommandFailure("\(arguments[0]) failed: \(output.text)") }
    return output.lines
  }
}
