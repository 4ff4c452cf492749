internal import Glibc

/// Runs helper programs such as `ip` and `nft` to completion.
package enum ExternalCommand {
  /// Returns the standard output, followed by the standard error if `includesErrors`. Throws unless
  /// the exit status is 0.
  @discardableResult
  package static func run(
    _ arguments: [String], input: String = "", includesErrors: Bool = true, timeoutSeconds: Int = 10
  ) throws(HarnessError) -> String {
    // Files in memory, because some callers measure milliseconds beside a busy disk.
    let files = (0..<3).map { _ in LinuxSystemCalls.memoryFile() }
    defer { for file in files { close(file) } }
    guard !files.contains(-1) else { throw TextFile.failure("memfd_create for", arguments[0]) }
    let paths = files.map { "/proc/self/fd/\($0)" }
    try TextFile.write(input, to: paths[0])
    let process = try ChildProcess(arguments, log: paths[1], errors: paths[2], input: paths[0])
    // Most commands take milliseconds. The timeout keeps a stuck one from hanging the run.
    ConditionPoller.wait(timeoutSeconds * 1000) { process.exitStatus() != nil }
    let (output, errors) = (TextFile.read(paths[1]), TextFile.read(paths[2]))
    guard process.exitStatus() == .exit(0) else {
      let status = process.exitStatus().map { "\($0)" } ?? "timed out"
      throw HarnessError(
        "\(arguments.joined(separator: " ")): \(status): \(errors.prefix(500))\(output.prefix(500))"
          + (input.isEmpty ? "" : "\nits input was:\n\(input.prefix(500))"))
    }
    return includesErrors ? output + errors : output
  }

  /// Runs a shell script up to its first failing command, and returns its standard output.
  @discardableResult
  package static func sh(_ script: String) throws(HarnessError) -> String {
    try run(
      ["sh", "-ec", "PATH=$PATH:/usr/sbin:/sbin\n" + script], includesErrors: false,
      timeoutSeconds: 30)
  }

  /// Whether `program` is in PATH.
  package static func exists(_ program: String) -> Bool {
    let path = getenv("PATH").map { String(cString: $0) } ?? "/usr/bin:/bin"
    let directories = path.split(separator: ":").map(String.init) + ["/usr/sbin", "/sbin"]
    return directories.contains { access("\($0)/\(program)", X_OK) == 0 }
  }

  /// Replaces this process by `prefix`, which runs this program again with the same arguments.
  package static func reexecute(under prefix: [String]) throws(HarnessError) -> Never {
    guard let program = ExecutablePaths.ownPath else { throw HarnessError("/proc is not mounted") }
    let arguments = prefix + [program] + CommandLine.arguments.dropFirst()
    execvp(prefix[0], arguments.map { strdup($0) } + [nil])
    throw TextFile.failure("exec", prefix[0])
  }
}
