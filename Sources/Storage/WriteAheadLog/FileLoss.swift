/// Files of a running node that something else has deleted, replaced or truncated.
package struct FileLoss: Hashable, Sendable {
  /// The first path that was found lost.
  package let path: String
  /// Why the last attempt to write the files again failed.
  package var obstacle: String?

  package init(path: String) { self.path = path }
}
