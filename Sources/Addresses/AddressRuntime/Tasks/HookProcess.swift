package import ChildProcesses
package import Determinism
package import NIOCore
internal import NodeRuntime
internal import ProcessSupport

/// A child process that runs an operator-supplied program. The event loop monitors it without
/// blocking.
package final class HookProcess {
  package enum Outcome: Equatable {
    case succeeded, timedOut
    case failed(ExitStatus)
    case notStarted(reason: String)
  }

  /// When the process and all its descendants are killed.
  private let deadline: Instant
  private let process: ChildProcess
  private let output: OutputTail?
  private let loop: any EventLoop
  private var completion: ((Outcome) -> Void)?

  /// Starts the program.
  ///
  /// - Parameter completion: called once, asynchronously, when the program exits or times out. Not
  ///   called after `kill()`.
  @discardableResult
  package init(
    _ arguments: [String], environment: [String: String?] = [:], until deadline: Instant,
    output: OutputTail? = nil, on loop: any EventLoop,
    completion: @escaping (Outcome) -> Void
  ) throws(SpawnError) {
    process = try ChildProcess(
      launching: ProcessInvocation(arguments, environment: environment), output: output)
    self.output = output
    (self.deadline, self.loop, self.completion) = (deadline, loop, completion)
    poll(after: .milliseconds(1))
  }

  package func kill() {
    completion = nil
    process.kill()
  }

  private func poll(after delay: TimeSpan) {
    loop.schedule(after: delay) { [self] in
      guard let completion else { return }
      let status = process.exitStatus()
      output?.drain()
      guard status != nil || BootClock.now() >= deadline else {
        return poll(after: min(delay * 2, .milliseconds(8)))
      }
      kill()
      if let error = process.launchError { return completion(.notStarted(reason: "\(error)")) }
      completion(status.map { $0 == .exited(0) ? .succeeded : .failed($0) } ?? .timedOut)
    }
  }
}
