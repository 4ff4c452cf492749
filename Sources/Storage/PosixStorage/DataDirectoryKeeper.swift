internal import DurableFiles
internal import Glibc
internal import Synchronization
internal import SystemPackage
package import WriteAheadLog

/// Locks a node's data directory, and remembers which directory that is and which small files, such
/// as `node.yaml` and TLS keys, lie beside the log (decision 94).
package final class DataDirectoryKeeper: DirectoryKeeper {
  private struct SmallFile {
    let status: stat
    let bytes: [UInt8]
    var checksMissed = 0
  }

  private struct Ownership {
    var lock: DirectoryLock?
    var lockID: ino_t = 0
    /// The directory's path without symbolic links.
    var path = ""
    var volumes: [dev_t?] = []
    var smallFiles: [String: SmallFile] = [:]
  }

  private let root: String
  private let birth: @Sendable (Int32) -> UInt64
  /// A descriptor of the data directory, kept open so that its inode number is not reused. Negative
  /// while the directory is not locked.
  private let directory = Mutex<Int32>(-1)
  private let owned = Mutex(Ownership())

  /// - Parameter birth: As for `DirectoryLock`.
  package init(_ root: String, birth: @escaping @Sendable (Int32) -> UInt64) {
    (self.root, self.birth) = (root, birth)
  }

  deinit { unlock() }

  /// Whether the lock showed that the directory is a copy.
  package var isCopied: Bool { owned.withLock { $0.lock?.isCopied == true } }

  package func lock() throws(DirectoryLockError) {
    let lock = try DirectoryLock(directory: root, birth: birth)
    let resolved = realpath(root, nil)
    defer { free(resolved) }
    let path = resolved.map { String(cString: $0) } ?? root
    owned.withLock {
      ($0.lock, $0.lockID) = (lock, Self.status(root + "/lock")?.st_ino ?? 0)
      ($0.path, $0.volumes) = (path, volumes)
    }
    openDirectory()
  }

  package func unlock() {
    owned.withLock { $0 = Ownership() }
    replaceDirectory(by: -1)
  }

  private func openDirectory() {
    let opened = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard opened >= 0 else { return }
    // systemd-tmpfiles does not clean a directory on which somebody holds a lock (tmpfiles.d(5)).
    flock(opened, LOCK_SH | LOCK_NB)
    replaceDirectory(by: opened)
  }

  private func replaceDirectory(by opened: Int32) {
    directory.withLock {
      if $0 >= 0 { close($0) }
      $0 = opened
    }
  }

  /// The locked directory's status if the path `root` now names another directory or nothing.
  /// Otherwise nil.
  var displaced: stat? {
    var (own, found) = (stat(), stat())
    guard directory.withLock({ fstat($0, &own) }) == 0 else { return nil }
    guard stat(root, &found) == 0 else { return errno == ENOENT ? own : nil }
    return (found.st_dev, found.st_ino) == (own.st_dev, own.st_ino) ? nil : own
  }

  package func findLoss() throws(LogError) -> String? {
    let elsewhere = LogError.foreign(
      path: root, found: "another volume or directory now (it was unmounted, hidden or moved)",
      expected: "the running node")
    guard let own = displaced else {
      let pairs = zip(volumes, owned.withLock { $0.volumes })
      guard pairs.allSatisfy({ $0 == $1 || $0 == nil }) else { throw elsewhere }
      return hasLock ? Self.essentialFiles.first(where: isDeleted) : "lock"
    }
    var nearest = FilePath(owned.withLock { $0.path })
    while Self.status(nearest.string) == nil, nearest.removeLastComponent() {}
    // Only a deleted directory may be recreated. One that was moved or unmounted still has its
    // files.
    guard own.st_nlink == 0, Self.status(nearest.string)?.st_dev == own.st_dev else {
      throw elsewhere
    }
    openDirectory()
    return root
  }

  /// Files whose deletion always counts as a loss, because the node would restart without its TLS
  /// or its settings.
  private static let essentialFiles = [
    "tls/wanted", "tls/authority.pem", "tls/authority.key", "node.yaml",
  ]

  private func isDeleted(_ name: String) -> Bool {
    let path = "\(root)/\(name)"
    return owned.withLock { $0.smallFiles[path] != nil } && access(path, F_OK) != 0
      && errno == ENOENT
  }

  /// The device IDs of the `wal` and `snapshots` directories, which may be separate mounts.
  private var volumes: [dev_t?] {
    ["/wal", "/snapshots"].map { name in
      var link = stat()
      // A dangling symlink yields nil. It does not prove an unmount: its target may have been
      // deleted.
      let exists = lstat(root + name, &link) == 0
      return (Self.status(root + name) ?? (exists ? nil : Self.status(root)))?.st_dev
    }
  }

  private var hasLock: Bool {
    var found = stat()
    guard stat(root + "/lock", &found) == 0 else { return errno != ENOENT }
    return found.st_ino == owned.withLock { $0.lockID }
  }

  package func restore() throws {
    if displaced != nil { try PosixFileSystem(root: owned.withLock { $0.path }).makeRoot() }
    if !hasLock { try lock() }
    for (path, file) in owned.withLock({ $0.smallFiles }) where Self.status(path) == nil {
      if let slash = path.lastIndex(of: "/"), path[..<slash] != root {
        try DurableFile.makeDirectory(String(path[..<slash]), mode: 0o700)
      }
      try DurableFile.write(file.bytes, to: path, mode: file.status.st_mode & 0o777)
    }
  }

  /// Caches the directory's small files for `restore`. A file that disappears by itself was
  /// probably deleted on purpose, and is forgotten. That takes two checks, because the first may
  /// run while the whole directory is being deleted.
  package func cacheSmallFiles() {
    var known = owned.withLock { $0.smallFiles }.filter { $0.value.checksMissed == 0 }
    for path in known.keys { known[path]?.checksMissed += 1 }
    for (path, status) in ["", "/tls", "/claims"].flatMap({ Self.smallFiles(in: root + $0) }) {
      let old = known[path].flatMap { Self.isUnchanged($0.status, status) ? $0.bytes : nil }
      guard let bytes = old ?? Self.read(path, count: Int(status.st_size)) else { continue }
      known[path] = SmallFile(status: status, bytes: bytes)
    }
    owned.withLock { $0.smallFiles = known }
  }

  private static func isUnchanged(_ a: stat, _ b: stat) -> Bool {
    (a.st_ino, a.st_ctim.tv_sec, a.st_ctim.tv_nsec) == (
      b.st_ino, b.st_ctim.tv_sec, b.st_ctim.tv_nsec
    )
  }

  /// Lists the small regular files to cache. Skips subdirectories and symlinks, which may lead to a
  /// hung mount.
  private static func smallFiles(in directory: String) -> [(String, stat)] {
    guard let stream = opendir(directory) else { return [] }
    defer { closedir(stream) }
    var found: [(String, stat)] = []
    while found.count < Limits.maxCachedFiles, let entry = readdir(stream) {
      let name = PosixFileSystem.name(of: entry)
      guard [DT_REG, DT_UNKNOWN].contains(Int(entry.pointee.d_type)), isCacheableFile(name),
        let status = status(directory + "/" + name), status.st_mode & S_IFMT == S_IFREG,
        status.st_size <= Limits.maxCachedFileBytes
      else { continue }
      found.append((directory + "/" + name, status))
    }
    return found
  }

  private static func read(_ path: String, count: Int) -> [UInt8]? {
    try? PosixFileSystem(root: path, access: .readOnly).open("").read(count, at: 0)
  }

  private static func status(_ path: String) -> stat? {
    var status = stat()
    return stat(path, &status) == 0 ? status : nil
  }
}
