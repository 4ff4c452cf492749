internal import BinaryCodec

/// Stores the `DiskIdentity`. The file is written under a temporary name, and the data directory
/// counts as formatted once the file is renamed. It is rewritten only when the disk gets a new
/// incarnation ID after losing its hard state.
enum IdentityFile {
  private static let mirror = MirroredSectors(magic: 0x5344_4951, path: OnDiskFormat.identityFile)

  static func writePartial(
    _ files: some FileSystem, _ identity: DiskIdentity
  ) throws(FileSystemError) {
    // Overwrite an existing `identity.partial` instead of deleting and recreating it. Its presence
    // shows that formatting was interrupted. Without it, a crash here would look like a formatted
    // directory that lost its identity file.
    let path = OnDiskFormat.identityPartial
    let file = try files.exists(path) ? try files.open(path) : try files.create(path)
    try file.write(contents(identity)[...], at: 0)
    try file.sync()
    try files.syncDirectory("")
  }

  static func contents(_ identity: DiskIdentity) -> [UInt8] {
    let sector = mirror.encode(encode(identity), generation: 1)
    return sector + sector
  }

  static func commit(_ files: some FileSystem) throws(FileSystemError) {
    try files.rename(OnDiskFormat.identityPartial, to: OnDiskFormat.identityFile)
    try files.syncDirectory("")
  }

  /// Reads the identity, or returns nil if there is no file. The file holds two copies. If
  /// `repairing` is true, a corrupt or stale copy is rewritten from the good one. Throws if both
  /// are corrupt, because it is then unknown which cluster and node the data belongs to.
  static func read(
    _ files: some FileSystem, repairing: Bool, _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) -> DiskIdentity? {
    do {
      guard try files.exists(OnDiskFormat.identityFile) else { return nil }
    } catch {
      throw LogError(error)
    }
    let file = try open(files)
    let (copies, newest) = try newest(file)
    if repairing {
      do { try mirror.makeDurable(copies, in: file) } catch { throw LogError(error) }
    }
    for slot in copies.indices where repairing && copies[slot] != newest {
      let sector = mirror.encode(newest.value, generation: newest.generation)
      do {
        try file.write(sector[...], at: slot * OnDiskFormat.sectorSize)
        try file.sync()
      } catch {
        throw LogError(error)
      }
      notes.append(.copyRewritten(path: OnDiskFormat.identityFile, copy: slot))
    }
    return try decode(newest.value)
  }

  /// Durably replaces the stored identity.
  static func replace(_ files: some FileSystem, with identity: DiskIdentity) throws(LogError) {
    let file = try open(files)
    let generation = try newest(file).newest.generation + 1
    do {
      try mirror.write(encode(identity), generation: generation, to: file)
    } catch {
      throw LogError(error)
    }
  }

  private static func open(_ files: some FileSystem) throws(LogError) -> any StoredFile {
    do { return try files.open(OnDiskFormat.identityFile) } catch { throw LogError(error) }
  }

  private static func newest(
    _ file: any StoredFile
  ) throws(LogError) -> (
    copies: [MirroredSectors.DecodedSector?], newest: MirroredSectors.DecodedSector
  ) {
    let copies = try mirror.read(file)
    guard let newest = copies.compactMap({ $0 }).max(by: { $0.generation < $1.generation }) else {
      throw corruptionError("both copies are corrupt")
    }
    return (copies, newest)
  }

  private static func encode(_ identity: DiskIdentity) -> [UInt8] {
    var writer = ByteWriter(capacity: 40)
    identity.write(to: &writer)
    return writer.bytes
  }

  private static func decode(_ value: [UInt8]) throws(LogError) -> DiskIdentity {
    do {
      var reader = ByteReader(value)
      let identity = try DiskIdentity.read(from: &reader)
      try reader.finish()
      return identity
    } catch {
      throw corruptionError("\(error)")
    }
  }

  private static func corruptionError(_ finding: String) -> LogError {
    .damaged(CorruptionReport(path: OnDiskFormat.identityFile, offset: 0, finding: finding))
  }
}
