internal import BinaryCodec
internal import ClientProtocol

extension Store {
  /// Puts one key at `revision` and returns its previous value, if requested. The caller must
  /// advance the store's revision.
  mutating func write(_ put: Put, at revision: Revision, order: UInt16 = 0) -> KeyValue? {
    // Read these fields outside the closure, because capturing `put` would copy the whole struct.
    let (lease, wantsPrevious, origin) = (put.lease?.number ?? 0, put.wantsPrevious, put.origin)
    return put.key.withUnsafeBytes { key in
      put.value.withUnsafeBytes { value in
        var added: VersionRecord?
        var replaced: Int?
        var oldLease: UInt64 = 0
        var previous: KeyValue?
        contents.live.insert(at: KeyPosition(key)) { existing in
          replaced = existing?.byteCount
          if let existing, existing.info.hasLease { oldLease = existing.lease }
          if wantsPrevious { previous = existing.map { KeyValue($0) } }
          let created = existing?.createRevision ?? revision.number
          let version = (existing?.version ?? 0) + 1
          let imported = origin.flatMap {
            $0.createRevision.number == created && $0.version == version ? nil : $0
          }
          let record = VersionRecord.make(
            key: key, value: value, createRevision: imported?.createRevision.number ?? created,
            modRevision: revision.number, version: imported?.version ?? version, lease: lease,
            order: order, isImported: imported != nil, superseding: existing)
          added = record
          return record
        }
        if let added { account(for: added, replacing: replaced) }
        if oldLease != lease {
          if oldLease != 0 { detach(key, from: oldLease) }
          if lease != 0 { contents.leases.attach(key, to: lease) }
        }
        return previous
      }
    }
  }

  // Updates the hash, size counters and history for a newly written record. `old` is the size in
  // bytes of the version it replaces, or nil if the key did not exist.
  private mutating func account(for record: VersionRecord, replacing old: Int?) {
    contents.recordHash &+= record.stateHash
    contents.liveBytes += record.byteCount
    contents.quotas.add(bytes: record.byteCount, keys: old == nil ? 1 : 0, at: record.key)
    contents.index.append(record)
    if let old {
      contents.liveBytes -= old
      contents.historyBytes += old
      contents.historyCount += 1
      garbage.append(supersededBy: record)
    } else if !contents.tombstones.isEmpty,
      let tombstone = contents.tombstones.remove(KeyPosition(record.key))
    {
      record.supersede(tombstone)
    }
  }

  mutating func execute(_ delete: Delete, at revision: Revision) -> CommandResult {
    let limit = Limits.previousBytes
    if delete.wantsPrevious, contents.liveBytes(in: delete.range, limit: limit) > limit {
      return result(.refused(.responseTooLong(limit: UInt64(limit))))
    }
    var tombstoneBudget = maxTombstonesPerEntry
    let deleted = remove(delete, at: revision, tombstoneBudget: &tombstoneBudget)
    if deleted.count > 0 { contents.revision = revision }
    return result(deleted.outcome)
  }
}

extension StoreView {
  func rejection(of put: Put) -> StoreRejection? {
    if let lease = unknownLease(of: put) { return .leaseNotFound(lease) }
    return admits(put.origin) ? nil : .futureRevision(current: revision)
  }

  /// Whether the create revision and version of a key imported from another store are consistent
  /// with this store's revision. Every write uses a new revision, so the version cannot exceed the
  /// number of revisions since the key was created.
  func admits(_ origin: ImportedKeyMetadata?) -> Bool {
    guard let origin else { return true }
    return origin.createRevision > Revision(1) && origin.createRevision <= revision
      && (1...revision.next.number - origin.createRevision.number).contains(origin.version)
  }
}
