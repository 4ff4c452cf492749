internal import BinaryCodec
internal import ClientProtocol

extension Store {
  /// Puts one key at `revision`, which the caller makes the store's; returns the key as it was, if
  /// asked for.
  mutating func write(_ put: Put, at revision: Revision, order: UInt16 = 0) -> KeyValue? {
    // Read before the closure, which would copy the whole put otherwise.
    let (lease, wantsPrevious, origin) = (put.lease?.number ?? 0, put.wantsPrevious, put.origin)
    return put.key.withUnsafeBytes { key in
      put.value.withUnsafeBytes { value in
        var added: Record?
        var replaced: Int?
        var oldLease: UInt64 = 0
        var previous: KeyValue?
        contents.live.insert(at: Position(key)) { present in
          replaced = present?.byteCount
          if let present, present.info.hasLease { oldLease = present.lease }
          if wantsPrevious { previous = present.map { KeyValue($0) } }
          let created = present?.createRevision ?? revision.number
          let version = (present?.version ?? 0) + 1
          let imported = origin.flatMap {
            $0.createRevision.number == created && $0.version == version ? nil : $0
          }
          let record = Record.make(
            key: key, value: value, createRevision: imported?.createRevision.number ?? created,
            modRevision: revision.number, version: imported?.version ?? version, lease: lease,
            order: order, isImported: imported != nil, superseding: present)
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

  // - Parameter old: bytes of the version that it superseded; nil: the key did not exist.
  private mutating func account(for record: Record, replacing old: Int?) {
    contents.recordHash &+= record.stateHash
    contents.liveBytes += record.byteCount
    contents.index.append(record)
    if let old {
      contents.liveBytes -= old
      contents.historyBytes += old
      contents.historyCount += 1
      garbage.append(supersededBy: record)
    } else if !contents.graves.isEmpty,
      let tombstone = contents.graves.remove(Position(record.key))
    {
      record.supersede(tombstone)
    }
  }

  mutating func execute(_ delete: Delete, at revision: Revision) -> CommandResult {
    let most = Limits.previousBytes
    if delete.wantsPrevious, contents.liveBytes(in: delete.range, limit: most) > most {
      return result(.refused(.answerTooLong(limit: UInt64(most))))
    }
    var singly = mostDeletedSingly
    let deleted = remove(delete, at: revision, singly: &singly)
    if deleted.count > 0 { contents.revision = revision }
    return result(deleted.outcome)
  }
}

extension StoreView {
  func refusal(of put: Put) -> StoreRefusal? {
    if let lease = unknownLease(of: put) { return .leaseNotFound(lease) }
    return admits(put.origin) ? nil : .futureRevision(current: revision)
  }

  /// Whether a key with that past can exist in this store: each of its versions took a revision.
  func admits(_ origin: KeyOrigin?) -> Bool {
    guard let origin else { return true }
    return origin.createRevision > Revision(1) && origin.createRevision <= revision
      && (1...revision.next.number - origin.createRevision.number).contains(origin.version)
  }
}
