import Glibc

/// A failed system call or invalid argument, with a message for the operator.
package struct SystemError: Error, CustomStringConvertible {
  package let description: String

  /// - Parameter operation: the name of the failed call and what it was applied to, such as a path.
  init(_ operation: String, code: Int32 = errno) {
    description = "\(operation): \(String(cString: strerror(code)))"
  }

  package init(message: String) { description = message }
}
