internal import BinaryCodec
internal import RaftTypes

/// Stores the Raft hard state (term and vote) in two copies. The second is written only after the
/// first is durable, so a crash leaves at least one intact. Both are durable before `save` returns,
/// so corruption of either loses nothing (pitfall 68).
///
/// Each copy records the disk incarnation, an ID that changes whenever the hard state is lost. A
/// copy with an earlier incarnation is ignored, because it dates from before the loss and may lack
/// the node's last vote.
struct HardStateFile<Files: FileSystem> {
  private let file: Files.File
  private let identity: DiskIdentity
  private var generation: UInt64
  private(set) var hardState: HardState

  private static var mirror: MirroredSectors {
    MirroredSectors(magic: 0x4c4c_4251, path: OnDiskFormat.hardStateFile)  // "QBLL"
  }

  private init(
    file: Files.File, identity: DiskIdentity, generation: UInt64, hardState: HardState
  ) {
    self.file = file
    self.identity = identity
    self.generation = generation
    self.hardState = hardState
  }

  /// Creates the file with the given term and no vote. The caller must sync the directory.
  static func create(_ files: Files, _ identity: DiskIdentity, _ term: Term) throws(FileSystemError)
  {
    try files.removeIfExists(OnDiskFormat.hardStateFile)
    let file = try files.create(OnDiskFormat.hardStateFile)
    try file.allocate(MirroredSectors.fileSize)
    var stateFile = HardStateFile(file: file, identity: identity, generation: 0, hardState: .blank)
    try stateFile.save(HardState(term: term, vote: nil))
  }

  /// Overwrites or creates the file with `hardState`. Used when the disk gets a new incarnation ID
  /// because its previous hard state was lost.
  static func renew(
    _ files: Files, _ identity: DiskIdentity, _ hardState: HardState
  ) throws(LogError) -> HardStateFile {
    do {
      let file: Files.File
      if try files.exists(OnDiskFormat.hardStateFile) {
        file = try files.open(OnDiskFormat.hardStateFile)
      } else {
        file = try files.create(OnDiskFormat.hardStateFile)
        try files.syncDirectory("")
      }
      var stateFile = HardStateFile(
        file: file, identity: identity, generation: 0, hardState: hardState)
      try stateFile.save(hardState)
      return stateFile
    } catch {
      throw LogError(error)
    }
  }

  /// Reads the newer valid copy of the hard state and rewrites the other copy if it differs.
  /// Returns nil if the file is missing or neither copy is valid.
  static func open(
    _ files: Files, _ identity: DiskIdentity, _ notes: inout [LogRecoveryDiagnostic]
  ) throws(LogError) -> HardStateFile? {
    guard let file = try openIfExists(files) else { return nil }
    let sectors = try mirror.read(file)
    let copies = try decode(sectors, identity)
    guard let newest = newest(of: copies) else { return nil }
    // Rewrite and sync the copies just read. Otherwise the node could act on a term or vote that is
    // only in the page cache, and lose it in a power failure.
    do { try mirror.makeDurable(sectors, in: file) } catch { throw .poisoned(error) }
    var stateFile = HardStateFile(
      file: file, identity: identity, generation: newest.generation, hardState: newest.hardState)
    for slot in copies.indices where copies[slot] != newest {
      notes.append(.copyRewritten(path: OnDiskFormat.hardStateFile, copy: slot))
    }
    if copies[0] != copies[1] {
      // Write the bad copy first, so that a crash cannot destroy the only good one.
      let badCopy = copies[0] == newest ? 1 : 0
      do { try stateFile.write(newest.hardState, first: badCopy) } catch { throw .poisoned(error) }
    }
    return stateFile
  }

  /// Reads the hard state without repairing the file. Also returns which of the file's two
  /// redundant copies (0 or 1) are corrupt or stale.
  static func inspect(
    _ files: Files, _ identity: DiskIdentity
  ) throws(LogError) -> (hardState: HardState?, lost: [Int]) {
    guard let file = try openIfExists(files) else { return (nil, [0, 1]) }
    let copies = try decode(mirror.read(file), identity)
    let newest = newest(of: copies)
    return (
      newest?.hardState, copies.indices.filter { copies[$0] == nil || copies[$0] != newest }
    )
  }

  /// Writes `hardState` to both redundant sectors of the file and syncs them.
  mutating func save(_ hardState: HardState) throws(FileSystemError) {
    try write(hardState, first: 0)
  }

  private mutating func write(_ hardState: HardState, first: Int) throws(FileSystemError) {
    generation += 1
    var writer = ByteWriter(capacity: 64)
    identity.write(to: &writer)
    writer.write(hardState.term.number)
    writer.write(optional: hardState.vote) { $0.write($1.number) }
    try Self.mirror.write(writer.bytes, generation: generation, to: file, first: first)
    self.hardState = hardState
  }

  private struct VersionedHardState: Equatable {
    let generation: UInt64
    let hardState: HardState
  }

  private static func newest(of copies: [VersionedHardState?]) -> VersionedHardState? {
    copies.compactMap { $0 }.max { $0.generation < $1.generation }
  }

  private static func openIfExists(_ files: Files) throws(LogError) -> Files.File? {
    do {
      return try files.open(OnDiskFormat.hardStateFile)
    } catch {
      guard case .notFound = error else { throw LogError(error) }
      return nil
    }
  }

  private static func decode(
    _ sectors: [MirroredSectors.DecodedSector?], _ identity: DiskIdentity
  ) throws(LogError) -> [VersionedHardState?] {
    var copies: [VersionedHardState?] = []
    for copy in sectors {
      copies.append(try copy.flatMap { found throws(LogError) in try decode(found, identity) })
    }
    return copies
  }

  private static func decode(
    _ copy: MirroredSectors.DecodedSector, _ identity: DiskIdentity
  ) throws(LogError) -> VersionedHardState? {
    let owner: DiskIdentity
    let hardState: HardState
    do {
      var reader = ByteReader(copy.value)
      owner = try DiskIdentity.read(from: &reader)
      let term = Term(try reader.readUInt64())
      let vote = try reader.readOptional { (inner: inout ByteReader) throws(BinaryDecodingError) in
        NodeID(try inner.readUInt64())
      }
      try reader.finish()
      hardState = HardState(term: term, vote: vote)
    } catch {
      throw .damaged(
        CorruptionReport(path: OnDiskFormat.hardStateFile, offset: 0, finding: "ballot: \(error)"))
    }
    guard owner.isSameDisk(as: identity) else {
      throw .foreign(
        path: OnDiskFormat.hardStateFile, found: "\(owner)", expected: "\(identity)")
    }
    guard owner.incarnation == identity.incarnation else { return nil }
    return VersionedHardState(generation: copy.generation, hardState: hardState)
  }
}
