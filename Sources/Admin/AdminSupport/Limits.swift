/// The bounds of this module.
enum Limits {
  /// Symbolic links that are followed to an output file: as many as Linux follows.
  static let symbolicLinks = 40
}
