/// The identity and size of the file at a path.
public struct FileStatus: Hashable, Sendable {
  /// Differs between any two files that exist or are open at the same time, like an inode number.
  public let id: UInt64
  public let size: Int

  public init(id: UInt64, size: Int) { (self.id, self.size) = (id, size) }
}
