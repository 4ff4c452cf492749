internal import Glibc

/// Runs helper programs such as `ip` and `nft` to completion.
enum ExternalCommand {
  /// Returns the combined stdout and stderr. Throws unless the exit status is 0.
  static func run(_ arguments: [String], input: String? = nil, timeoutSeconds: Int = 10)
    throws(HarnessError) -> String
  {
    var template = Array("/tmp/qlive-command-XXXXXX".utf8CString)
    let descriptor = mkstemp(&template)
    guard descriptor >= 0 else { throw TextFile.failure("mkstemp", "for \(arguments[0])") }
    close(descriptor)
    let output = template.withUnsafeBufferPointer { buffer in
      buffer.baseAddress.map { String(cString: $0) } ?? ""
    }
    let source = output + ".in"
    defer {
      unlink(output)
      unlink(source)
    }
    var inputEnd: Int32?
    if let input {
      try TextFile.write(input, to: source)
      inputEnd = open(source, O_RDONLY | O_CLOEXEC)
    }
    defer { if let inputEnd { close(inputEnd) } }
    let process = try ChildProcess(arguments, log: output, input: inputEnd)
    // Most commands take milliseconds. The timeout keeps a stuck one from hanging the run.
    ConditionPoller.wait(timeoutSeconds * 1000) { process.exitStatus() != nil }
    let text = TextFile.read(output)
    guard process.exitStatus() == .exit(0) else {
      let exitStatus = process.exitStatus().map { "\($0)" } ?? "no end"
      throw HarnessError("\(arguments.joined(separator: " ")): \(exitStatus): \(text.prefix(500))")
    }
    return text
  }

  /// Whether `program` is in PATH.
  static func exists(_ program: String) -> Bool {
    let path = getenv("PATH").map { String(cString: $0) } ?? "/usr/bin:/bin"
    let directories = path.split(separator: ":").map(String.init) + ["/usr/sbin", "/sbin"]
    return directories.contains { access("\($0)/\(program)", X_OK) == 0 }
  }
}
