package import KeyValueStore
internal import RaftTypes
package import WriteAheadLog

/// Loads the store from a snapshot file and verifies the entire file.
package enum SnapshotLoader {
  /// The reason that a snapshot file is unusable. Snapshots are never partially loaded.
  package enum LoadError: Error, Sendable, CustomStringConvertible {
    case file(LogError)
    case content(SnapshotError)

    package var description: String {
      switch self {
      case .file(let error): "\(error)"
      case .content(let error): "\(error)"
      }
    }

    /// Non-nil if the file is intact, but needs a later release.
    package var newerFormat: NewerFormatError? {
      switch self {
      case .file(let error): NewerFormatError(error)
      case .content(.unknownLevel(let level)): NewerFormatError(feature: "feature level \(level)")
      case .content(.unknownVersion(let version)):
        NewerFormatError(feature: "snapshot format \(version)")
      case .content(.damaged), .content(.truncated), .content(.trailing), .content(.hashMismatch):
        nil
      }
    }
  }

  /// Loads the store from the snapshot file at `path`.
  package static func load<Files: FileSystem>(
    _ path: String, on files: Files, hasRoom: (Double) -> Bool = { _ in true }
  ) throws(LoadError) -> Store {
    let state: Result<Store, SnapshotError>
    do throws(LogError) {
      var reader = try SnapshotReader(files, path: path)
      state = try read(&reader, hasRoom: hasRoom)
    } catch {
      throw .file(error)
    }
    do throws(SnapshotError) {
      return try state.get()
    } catch {
      throw .content(error)
    }
  }

  /// Reads the whole snapshot. Throws on I/O or checksum errors, and returns a failure if intact
  /// bytes do not decode to a valid state.
  /// - Parameter hasRoom: Receives the fraction of the file that is loaded. False ends the loading
  ///   with a failure.
  package static func read<Files: FileSystem>(
    _ reader: inout SnapshotReader<Files>, hasRoom: (Double) -> Bool = { _ in true }
  ) throws(LogError) -> Result<Store, SnapshotError> {
    var decoder = SnapshotDecoder()
    var failure: SnapshotError?
    while let chunk = try reader.next() {
      guard failure == nil else { continue }
      do throws(SnapshotError) { try decoder.consume(chunk[...]) } catch { failure = error }
      guard !hasRoom(Double(reader.offset) / Double(reader.size)) else { continue }
      decoder = SnapshotDecoder()
      failure = .damaged("it does not fit into memory")
    }
    if let failure { return .failure(failure) }
    do throws(SnapshotError) {
      return .success(try decoder.finish(stateHash: reader.descriptor.stateHash))
    } catch {
      return .failure(error)
    }
  }
}
