/// A deliberate bug, defined by a file in `Jepsen-style/Mutants`, that the simulator or a test must
/// detect.
public struct Mutant: Hashable, Sendable {
  /// A replacement of consecutive source lines.
  public struct Hunk: Hashable, Sendable {
    /// The source file's path, relative to the package root.
    public let source: String
    /// The whole lines to replace, which must occur exactly once in the file.
    public let original: String
    public let replacement: String
  }

  /// The mutant's file name without its extension.
  public let name: String
  /// A one-sentence description of the bug.
  public let summary: String
  /// The numbers of the documented pitfalls that this mutant reintroduces.
  public let pitfalls: [Int]
  /// The fault profile that exposes the bug fastest, or nil for any.
  public let profile: String?
  /// The number of voters that exposes the bug fastest, or nil for any.
  public let nodes: Int?
  /// The test that must detect the mutant, as `Target.Suite/function`. Nil if the simulator must
  /// detect it instead.
  public let test: String?
  public let hunks: [Hunk]
}
