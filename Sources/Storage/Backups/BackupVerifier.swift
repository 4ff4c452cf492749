internal import RaftTypes
package import WriteAheadLog

/// Checks that the files needed for a restore exist and are intact. Each call does a bounded amount
/// of work and resumes where the previous call stopped.
package struct BackupVerifier<Files: FileSystem> {
  /// Reports a backup file that is missing, unreadable or corrupt.
  package struct VerificationError: Error, Equatable {
    package let file: BackupFile
    package let error: LogError
  }

  private let files: Files
  private var cursor = 0
  /// The number of bytes that `scrub` may still read. Files are read whole, so a large file can
  /// make the budget negative.
  private var byteBudget = 0

  package init(_ files: Files) { self.files = files }

  /// Checks the headers of a batch of files in `chain` (a snapshot and its log files), and throws
  /// if one is missing, truncated or replaced. The first and last files are checked on every call.
  package mutating func probe(_ chain: [BackupFile]) throws(VerificationError) {
    guard let first = chain.first, let last = chain.last else { return }
    let batch = (0..<min(chain.count, Limits.filesPerVerification)).map { _ in next(of: chain) }
    for file in [first, last] + batch {
      do throws(LogError) {
        _ = try Self.open(file, in: files)
      } catch {
        throw VerificationError(file: file, error: error)
      }
    }
  }

  /// Detects corruption by reading whole files.
  /// - Parameter throttle: called with the size of each chunk read. May block.
  package mutating func scrub(_ chain: [BackupFile], throttle: (Int) -> Void)
    throws(VerificationError)
  {
    byteBudget = min(byteBudget + Limits.bytesPerVerification, Limits.bytesPerVerification)
    for _ in 0..<min(chain.count, Limits.filesPerVerification) where byteBudget > 0 {
      let file = next(of: chain)
      do throws(LogError) {
        var reader = try Self.open(file, in: files)
        byteBudget -= reader.size
        while let chunk = try reader.next() { throttle(chunk.count) }
      } catch {
        throw VerificationError(file: file, error: error)
      }
    }
  }

  private mutating func next(of chain: [BackupFile]) -> BackupFile {
    if cursor >= chain.count { cursor = 0 }
    defer { cursor += 1 }
    return chain[cursor]
  }

  /// Opens a backup file. Throws if it is truncated or its header does not match its name.
  static func open(_ file: BackupFile, in files: Files) throws(LogError) -> SnapshotReader<Files> {
    let reader = try SnapshotReader(files, path: file.name)
    let header = reader.descriptor
    guard header.cluster == file.cluster, header.position.index.number == file.entries.upperBound,
      try reader.endsWithHeader()
    else {
      throw .damaged(CorruptionReport(path: file.name, offset: 0, finding: "truncated or replaced"))
    }
    return reader
  }
}

extension BackupVerifier: Sendable where Files: Sendable {}
