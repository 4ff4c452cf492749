internal import Glibc

/// A system call on a file failed.
package struct DurableFileError: Error, CustomStringConvertible {
  private let context: String
  package let code: Int32

  /// Takes the cause from `errno`.
  init(_ action: StaticString, _ path: String) {
    code = errno
    context = "cannot \(action) \(path)"
  }

  package var description: String { "\(context): \(String(cString: strerror(code)))" }
}
