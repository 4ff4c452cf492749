/// An error in loading, applying or building mutants.
package enum MutantError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The path does not exist or cannot be read as text.
  case unreadable(path: String)
  /// A mutant file does not follow the format in Mutants/README.md.
  case malformed(mutant: String, line: Int, reason: String)
  /// The lines to replace are missing or ambiguous, so the mutant needs updating.
  case lines(mutant: String, source: String, first: String, occurrences: Int)
  /// The lines to replace are not inside one function. Only function bodies can be mutated.
  case outsideFunction(mutant: String, source: String, first: String)
  /// A file or directory of the mutated package cannot be written.
  case unwritable(path: String)
  /// The test that a mutant names does not exist.
  case noTest(mutant: String, test: String)
  /// The mutated package fails to build, or fails its tests with no mutant enabled.
  case build(log: String)

  package var description: String {
    switch self {
    case .unreadable(let path): "\(path) cannot be read"
    case .malformed(let mutant, let line, let reason): "\(mutant), line \(line): \(reason)"
    case .lines(let mutant, let source, let first, 0):
      "\(mutant): \(source) has no such lines any more: \(first)"
    case .lines(let mutant, let source, let first, let occurrences):
      "\(mutant): \(source) has these lines \(occurrences) times, add some around them: \(first)"
    case .outsideFunction(let mutant, let source, let first):
      "\(mutant): these lines of \(source) are not the inside of one function: \(first)"
    case .unwritable(let path): "\(path) cannot be written"
    case .noTest(let mutant, let test): "\(mutant): there is no test \(test)"
    case .build(let log): "the copy fails with no mutant enabled:\n\(log)"
    }
  }
}
