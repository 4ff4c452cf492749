internal import CProcess
internal import Glibc

/// Describes a program to run. The child process inherits only stdin, stdout and stderr as file
/// descriptors, and starts with no signals blocked or ignored.
package struct ProcessInvocation: Sendable {
  /// The program and its arguments. A name without a slash is looked up in `PATH`.
  package var arguments: [String]
  /// Changes to this process's environment; nil removes a variable.
  package var environment: [String: String?]
  /// The descriptor for standard input. If nil, it is inherited.
  package var input: Int32?

  package init(_ arguments: [String], environment: [String: String?] = [:], input: Int32? = nil) {
    self.arguments = arguments
    self.environment = environment
    self.input = input
  }

  /// Calls `start` with the C representation of this invocation. `start` returns 0 or an errno
  /// value.
  func withPlan(
    output: Int32? = nil, _ start: (UnsafePointer<child_plan>) -> Int32
  ) throws(SpawnError) {
    guard !arguments.isEmpty else { throw SpawnError(self, EINVAL) }
    let argv = arguments.map { strdup($0) } + [nil]
    let variables = variables.map { strdup($0) } + [nil]
    defer { for text in argv + variables { free(text) } }
    let code = argv.withUnsafeBufferPointer { argv in
      variables.withUnsafeBufferPointer { variables in
        var plan = child_plan(
          words: argv.baseAddress, variables: variables.baseAddress, input: input ?? -1,
          output: output ?? -1)
        return start(&plan)
      }
    }
    guard code == 0 else { throw SpawnError(self, code) }
  }

  /// The child's environment as `NAME=value` C strings. They are kept as bytes, because inherited
  /// values may not be valid UTF-8.
  private var variables: [[CChar]] {
    var all = environment.compactMap { name, value in
      value.map { Array("\(name)=\($0)".utf8CString) }
    }
    var next = environ
    while let text = next.pointee {
      let name = String(String(cString: text).prefix { $0 != "=" })
      if !environment.keys.contains(name) {
        all.append(Array(UnsafeBufferPointer(start: text, count: strlen(text) + 1)))
      }
      next += 1
    }
    return all
  }
}

/// Why a program could not be started.
package struct SpawnError: Error, CustomStringConvertible {
  package let description: String
}

extension SpawnError {
  init(_ invocation: ProcessInvocation, _ code: Int32, opening file: String? = nil) {
    let cause = (file.map { "cannot open \($0): " } ?? "") + String(cString: strerror(code))
    description = "cannot run \(invocation.arguments.first ?? "an empty command"): \(cause)"
  }
}
