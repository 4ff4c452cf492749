public import BinaryCodec
internal import Determinism
public import RaftTypes

extension WriteAheadLog {
  /// Durably formats a data directory with an identity, an empty hard state and a log. An
  /// interrupted format can be repeated. Throws `.alreadyFormatted` if the directory has data. A
  /// new cluster needs an empty directory; a joining node may have unrelated files, such as its
  /// configuration or `lost+found`.
  /// - Parameter genesis: the first log entry, or nil for a joining node, which gets its log from
  ///   the leader.
  /// - Parameter level: a new cluster's initial feature level, the same on all members.
  /// - Parameter command: a new cluster's first command, the same on all members.
  /// - Precondition: `genesis` is entry 1 of term 0 of this cluster.
  public static func format(
    _ files: Files, _ identity: DiskIdentity, genesis: Entry?, level: FeatureLevel = .first,
    command: Bytes? = nil, _ options: LogOptions = LogOptions()
  ) throws(LogError) {
    if let genesis {
      guard case .genesis(identity.cluster, _) = genesis.payload,
        genesis.position == LogPosition(term: .zero, index: LogIndex(1))
      else { preconditionFailure("format with \(genesis.position) of another cluster") }
    }
    try checkUnformatted(files, requireEmpty: genesis != nil)
    try beginFormat(files, identity, .zero)
    var entries = genesis.map { founding($0, level) } ?? []
    if let command, let last = entries.last {
      let next = LogPosition(term: last.term, index: last.index.next)
      entries.append(Entry(position: next, logTime: last.logTime, payload: .command(command)))
    }
    try finishFormat(files, identity, base: .origin, entries, options)
  }

  /// The initial log entries of every member of a new cluster.
  public static func founding(_ genesis: Entry, _ level: FeatureLevel) -> [Entry] {
    guard level > .first else { return [genesis] }
    let next = LogPosition(term: genesis.term, index: genesis.index.next)
    return [genesis, Entry(position: next, logTime: genesis.logTime, payload: .level(level))]
  }

  /// Formats an empty directory from a snapshot, for a restore or disaster recovery. The snapshot's
  /// state comes from another cluster or from an earlier recovery epoch (generation) of this one.
  /// The log starts empty after the snapshot. The hard state also starts empty, which is safe
  /// because no votes were cast under the new cluster ID or epoch. Interrupted formatting can be
  /// repeated. Throws `.alreadyFormatted` if the directory has data.
  ///
  /// - Parameter snapshot: the descriptor for the snapshot file's header.
  /// - Parameter state: appends the serialized state. If it throws, the error is rethrown and the
  ///   directory stays unformatted.
  /// - Precondition: `snapshot` has this cluster's ID, and its membership lists this disk
  ///   incarnation.
  @discardableResult
  public static func format(
    _ files: Files, _ identity: DiskIdentity, from snapshot: SnapshotDescriptor,
    _ options: LogOptions = LogOptions(),
    state: (inout SnapshotWriter<Files>) throws(LogError) -> Void
  ) throws(LogError) -> SnapshotFile {
    try format(files, identity, from: snapshot, in: .zero, options, state: state)
  }

  /// - Parameter term: The term of the first hard state, which has no vote.
  @discardableResult
  package static func format(
    _ files: Files, _ identity: DiskIdentity, from snapshot: SnapshotDescriptor, in term: Term,
    _ options: LogOptions, state: (inout SnapshotWriter<Files>) throws(LogError) -> Void
  ) throws(LogError) -> SnapshotFile {
    precondition(
      snapshot.cluster == identity.cluster
        && snapshot.membership.members[identity.node]?.incarnation == identity.incarnation,
      "format of \(identity) from a snapshot of cluster \(snapshot.cluster)")
    try checkUnformatted(files, requireEmpty: true)
    try beginFormat(files, identity, term)
    var writer = try SnapshotWriter(files, snapshot)
    try state(&writer)
    let file = try writer.finish()
    try finishFormat(files, identity, base: snapshot.position, [], options)
    return file
  }

  /// Creates everything except the log. The directory counts as unformatted until the partial
  /// identity file is renamed.
  private static func beginFormat(_ files: Files, _ identity: DiskIdentity, _ term: Term)
    throws(LogError)
  {
    do {
      try clear(files)
      try IdentityFile.writePartial(files, identity)
      for directory in [OnDiskFormat.logDirectory, OnDiskFormat.snapshotDirectory] {
        try files.createDirectory(directory)
      }
      try files.syncDirectory("")
      try HardStateFile.create(files, identity, term)
      try files.syncDirectory("")
    } catch {
      throw LogError(error)
    }
  }

  private static func finishFormat(
    _ files: Files, _ identity: DiskIdentity, base: LogPosition, _ entries: [Entry],
    _ options: LogOptions
  ) throws(LogError) {
    do {
      try writeFirstSegment(files, identity, base: base, entries, options)
      try IdentityFile.commit(files)
    } catch {
      throw LogError(error)
    }
  }

  private static func writeFirstSegment(
    _ files: Files, _ identity: DiskIdentity, base: LogPosition, _ entries: [Entry],
    _ options: LogOptions
  ) throws(FileSystemError) {
    let chunks = SingleRecordEntries.chunks(.append, entries)
    let size = OnDiskFormat.segmentSize(
      nominal: options.segmentSize, stored: chunks.first?.size ?? 0)
    let job = SpareSegmentJob(action: .create, number: 1, size: size)
    try job.carryOut(on: files)
    let header = SegmentHeader(
      sequence: 1, disk: identity, size: size, base: base, previous: 0, isReset: false)
    let file = try SegmentHeader.install(header, in: files, spare: OnDiskFormat.sparePath(1))
    var batch = RecordBatch(sequence: 1, start: OnDiskFormat.firstRecord, chain: 0)
    for chunk in chunks { _ = batch.add(chunk, below: size) }
    try batch.write(to: file)
    try file.sync()
  }

  /// Throws if the directory contains node data. If `requireEmpty` is true, also throws if it
  /// contains unrelated files. Files left by interrupted formatting are always allowed.
  private static func checkUnformatted(_ files: Files, requireEmpty: Bool) throws(LogError) {
    let names: [String]
    do {
      let all = try files.list("")
      // Allow unrelated files if the cluster bootstrap file exists, because a bootstrapping node
      // has already stored its certificates in the directory.
      names = all.filter {
        requireEmpty && !all.contains(OnDiskFormat.foundingFile)
          ? ![OnDiskFormat.lockFile, OnDiskFormat.lostAndFoundDirectory].contains($0)
          : OnDiskFormat.nodeDataNames.contains($0)
      }
    } catch {
      throw LogError(error)
    }
    let isInterrupted =
      names.contains(OnDiskFormat.identityPartial) && !names.contains(OnDiskFormat.identityFile)
    guard names.isEmpty || isInterrupted else {
      throw LogError.alreadyFormatted(found: names.sorted())
    }
  }

  /// Removes the leftovers of an interrupted format.
  private static func clear(_ files: Files) throws(FileSystemError) {
    let names = try files.list("")
    for directory in [OnDiskFormat.logDirectory, OnDiskFormat.snapshotDirectory]
    where names.contains(directory) {
      for name in try files.list(directory) { try files.removeIfExists(directory + "/" + name) }
      try files.syncDirectory(directory)
    }
    try files.removeIfExists(OnDiskFormat.hardStateFile)
    try files.removeIfExists(OnDiskFormat.reserveFile)
  }
}
