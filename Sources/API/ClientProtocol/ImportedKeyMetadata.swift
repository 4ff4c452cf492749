/// The create revision and version that a key has in the store from which it is imported. Locks
/// and elections order their waiters by create revision, so an import must keep it.
package struct ImportedKeyMetadata: Hashable, Sendable {
  package let createRevision: Revision
  package let version: UInt64

  package init(createRevision: Revision, version: UInt64) {
    self.createRevision = createRevision
    self.version = version
  }
}
