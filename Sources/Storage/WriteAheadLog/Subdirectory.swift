/// A `FileSystem` rooted at a subdirectory, used to stage a data directory next to the one it will
/// replace.
public struct Subdirectory<Parent: FileSystem>: FileSystem {
  private let parent: Parent
  private let name: String

  /// Durably creates the directory if it does not exist.
  public init(_ parent: Parent, _ name: String) throws(FileSystemError) {
    self.parent = parent
    self.name = name
    try parent.createDirectory(name)
    try parent.syncDirectory("")
  }

  public func create(_ path: String) throws(FileSystemError) -> Parent.File {
    try parent.create(fullPath(path))
  }

  public func open(_ path: String) throws(FileSystemError) -> Parent.File {
    try parent.open(fullPath(path))
  }

  public func createDirectory(_ path: String) throws(FileSystemError) {
    try parent.createDirectory(fullPath(path))
  }

  public func list(_ path: String) throws(FileSystemError) -> [String] {
    try parent.list(fullPath(path))
  }

  public func rename(_ path: String, to target: String) throws(FileSystemError) {
    try parent.rename(fullPath(path), to: fullPath(target))
  }

  public func remove(_ path: String) throws(FileSystemError) { try parent.remove(fullPath(path)) }

  public func giveBackBlocks(of path: String) throws(FileSystemError) {
    try parent.giveBackBlocks(of: fullPath(path))
  }

  /// An empty path syncs the subdirectory itself.
  public func syncDirectory(_ path: String) throws(FileSystemError) {
    try parent.syncDirectory(fullPath(path))
  }

  public func freeSpace() throws(FileSystemError) -> Int { try parent.freeSpace() }

  private func fullPath(_ path: String) -> String { path.isEmpty ? name : name + "/" + path }
}

extension Subdirectory: Sendable where Parent: Sendable {}
