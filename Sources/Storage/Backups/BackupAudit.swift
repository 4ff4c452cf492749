internal import RaftTypes
package import WriteAheadLog

/// Checks that the files which a restore needs are still there and intact. Each call does a bounded
/// share of the work, and the next goes on where it ended.
package struct BackupAudit<Files: FileSystem> {
  /// A file that a restore could not use.
  package struct Finding: Error, Equatable {
    package let file: BackupFile
    package let fault: LogFault
  }

  private let files: Files
  private var cursor = 0
  /// Bytes that `scrub` may read; negative after a large file, which is read in one go.
  private var credit = 0

  package init(_ files: Files) { self.files = files }

  /// Finds files that are missing, truncated or replaced, by their headers alone. The first and
  /// the last of the chain are checked every time.
  package mutating func probe(_ chain: [BackupFile]) throws(Finding) {
    guard let first = chain.first, let last = chain.last else { return }
    let share = (0..<min(chain.count, Limits.probedFiles)).map { _ in next(of: chain) }
    for file in [first, last] + share {
      do throws(LogFault) {
        _ = try Self.open(file, in: files)
      } catch {
        throw Finding(file: file, fault: error)
      }
    }
  }

  /// Finds corruption, by reading whole files.
  /// - Parameter rest: is called with the bytes of each step, and may take its time.
  package mutating func scrub(_ chain: [BackupFile], rest: (Int) -> Void) throws(Finding) {
    credit = min(credit + Limits.scrubbedBytes, Limits.scrubbedBytes)
    for _ in 0..<min(chain.count, Limits.probedFiles) where credit > 0 {
      let file = next(of: chain)
      do throws(LogFault) {
        var reader = try Self.open(file, in: files)
        credit -= reader.size
        while let chunk = try reader.next() { rest(chunk.count) }
      } catch {
        throw Finding(file: file, fault: error)
      }
    }
  }

  private mutating func next(of chain: [BackupFile]) -> BackupFile {
    if cursor >= chain.count { cursor = 0 }
    defer { cursor += 1 }
    return chain[cursor]
  }

  /// Opens a file that has its full length, and whose header agrees with its name.
  static func open(_ file: BackupFile, in files: Files) throws(LogFault) -> SnapshotReader<Files> {
    let reader = try SnapshotReader(files, path: file.name)
    let header = reader.descriptor
    guard header.cluster == file.cluster, header.position.index.number == file.entries.upperBound,
      try reader.endsWithHeader()
    else {
      throw .damaged(Damage(path: file.name, offset: 0, finding: "truncated or replaced"))
    }
    return reader
  }
}

extension BackupAudit: Sendable where Files: Sendable {}
