import Glibc

/// A system call that failed, in words.
package struct SystemFault: Error, CustomStringConvertible {
  package let description: String

  /// - Parameter what: the call and its subject.
  init(_ what: String, code: Int32 = errno) {
    description = "\(what): \(String(cString: strerror(code)))"
  }

  package init(sentence: String) { description = sentence }
}
