/// The reasons why a manifest cannot be applied. Nothing has been changed when this is thrown.
package struct ManifestError: Error, Equatable {
  struct Problem: Equatable {
    let line: Int?
    let message: String
  }

  private(set) var problems: [Problem] = []

  init() {}

  init(_ message: String, line: Int? = nil) { problems = [Problem(line: line, message: message)] }

  /// Records the error of `body`, so that one run can report the errors of all entries.
  mutating func collect(_ body: () throws(ManifestError) -> Void) {
    do { try body() } catch { problems += error.problems }
  }

  func throwIfAny() throws(ManifestError) {
    guard problems.isEmpty else { throw self }
  }

  package func lines(file: String) -> [String] {
    let omitted = problems.count - Limits.reportedProblems
    return problems.sorted { $0.line ?? 0 < $1.line ?? 0 }.prefix(Limits.reportedProblems).map {
      file + ($0.line.map { ", line \($0)" } ?? "") + ": " + $0.message
    } + (omitted > 0 ? ["\(file): \(omitted) more errors"] : [])
  }
}
