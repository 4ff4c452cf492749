/// A deliberate bug, defined by a file in `Jepsen-style/Mutants`, that the simulator or a test must
/// detect.
package struct Mutant: Hashable, Sendable {
  /// A replacement of consecutive source lines.
  package struct Hunk: Hashable, Sendable {
    /// The source file's path, relative to the package root.
    package let source: String
    /// The whole lines to replace, which must occur exactly once in the file.
    package let original: String
    package let replacement: String
  }

  /// The mutant's file name without its extension.
  package let name: String
  /// A one-sentence description of the bug.
  package let summary: String
  /// The numbers of the documented pitfalls that this mutant reintroduces.
  package let pitfalls: [Int]
  /// The fault profile that exposes the bug fastest, or nil for any.
  package let profile: String?
  /// The number of voters that exposes the bug fastest, or nil for any.
  package let nodes: Int?
  /// The test that must detect the mutant, as `Target.Suite/function`. Nil if the simulator must
  /// detect it instead.
  package let test: String?
  package let hunks: [Hunk]
}
