import ClusterHarness
import KeyValueClient
import Testing

extension Cluster {
  /// The exit status and output of a finished command.
  struct CommandResult: Sendable {
    let code: Int32
    let output: String
    let errors: String

    /// Whether standard error is exactly one line.
    var hasOneErrorLine: Bool {
      errors.hasSuffix("\n") && errors.split(separator: "\n").count == 1
    }
  }

  /// Runs kvctl to completion.
  /// - Parameter input: The file to use as standard input.
  func kvctl(_ arguments: [String], input: String = "/dev/null") async throws -> CommandResult {
    try await run(try ExecutablePaths.find().kvctl, arguments, input: input)
  }

  /// Runs kvctl against this cluster and waits for it to exit.
  func ctl(_ arguments: String...) async throws -> CommandResult {
    try await kvctl(arguments + clientFlags)
  }

  /// The kvctl flags with this cluster's endpoints and credentials.
  var clientFlags: [String] {
    ["--endpoints", endpoints.map(\.description).joined(separator: ",")]
      + (login.map { ["--user", "\($0.user):\($0.password)"] } ?? [])
  }

  /// Runs kvnode, which is expected to exit by itself.
  func kvnode(_ arguments: [String]) async throws -> CommandResult {
    try await run(try ExecutablePaths.find().kvnode, arguments)
  }

  /// Runs a program to completion.
  func run(
    _ program: String, _ arguments: [String], input: String = "/dev/null"
  ) async throws -> CommandResult {
    let started = try launch(program, arguments, input: input)
    return try await started.finish()
  }

  struct RunningCommand: Sendable {
    let process: ChildProcess
    let outputPrefix: String

    func finish() async throws -> CommandResult {
      guard case .exit(let code) = try await process.waitForExit(within: .seconds(180)) else {
        throw WaitTimeoutError(
          description: "\(outputPrefix) was killed: \(TextFile.read(outputPrefix + ".err"))")
      }
      return CommandResult(
        code: code, output: TextFile.read(outputPrefix + ".out"),
        errors: TextFile.read(outputPrefix + ".err"))
    }
  }

  func launch(
    _ program: String, _ arguments: [String], input: String = "/dev/null"
  ) throws -> RunningCommand {
    let outputPrefix = "\(scratch.path)/run\(nextRun())"
    let process = try ChildProcess(
      [program] + arguments, log: outputPrefix + ".out", errors: outputPrefix + ".err",
      input: input)
    return RunningCommand(process: process, outputPrefix: outputPrefix)
  }
}
