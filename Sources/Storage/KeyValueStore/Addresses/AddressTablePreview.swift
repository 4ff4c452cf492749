package import BinaryCodec
package import ClientProtocol
package import RaftTypes

/// The service addresses and users that a store would have if its node's whole log were committed.
///
/// A node that restarts alone after a crash can apply nothing after its snapshot. A forced pin must
/// nevertheless know the latest definition of its address, and who may request it.
package struct AddressTablePreview: Sendable {
  /// A store view with only the auth and address tables, so that it keeps no key versions in
  /// memory.
  private var contents = StoreView()

  package init(_ store: Store) {
    contents.level = store.level
    contents.appliedIndex = store.appliedIndex
    contents.auth = store.contents.auth
    contents.services = store.services
  }

  package var index: LogIndex { contents.appliedIndex }
  package var level: FeatureLevel { contents.level }
  package var services: ServiceAddressTable { contents.services }

  package func rejection(of request: ClientRequest, by caller: Caller?) -> StoreRejection? {
    contents.rejection(of: request, by: caller)
  }

  /// Whether an encoded command can change a preview.
  package static func dependsOn(_ command: Bytes) -> Bool {
    guard !Command.isPlainPut(command), let operation = try? Command(decoding: command).operation
    else { return false }
    if case .service = operation { return true }
    if case .auth = operation { return true }
    return false
  }

  /// Passes over the entry after `index`, which must not be one that the preview depends on.
  package mutating func skip() { contents.appliedIndex = index.next }

  /// Applies the entry after `index`. Lock guards and deduplication are ignored, as they depend on
  /// the rest of the store.
  package mutating func apply(_ entry: Entry) {
    contents.appliedIndex = entry.index
    if case .level(let level) = entry.payload { contents.raiseLevel(to: level) }
    guard case .command(let bytes) = entry.payload, !Command.isPlainPut(bytes),
      let command = try? Command(decoding: bytes), command.level <= level
    else { return }
    if case .service(let operation) = command.operation, contents.rejection(of: command) == nil {
      _ = contents.services.apply(operation, at: entry.index, time: entry.logTime)
    }
    if case .auth(let changes) = command.operation, contents.rejection(of: command) == nil {
      _ = contents.auth.apply(changes, uniqueID: contents.uniqueID)
    }
  }
}
