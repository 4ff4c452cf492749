internal import BinaryCodec
internal import ClientProtocol

extension Store {
  /// Puts one key at `revision`, which the caller makes the store's; returns the key as it was, if
  /// asked for.
  mutating func write(_ put: Put, at revision: Revision) -> KeyValue? {
    // Read before the closure, which would copy the whole put otherwise.
    let (lease, wantsPrevious) = (put.lease?.number ?? 0, put.wantsPrevious)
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
          let record = Record.make(
            key: key, value: value,
            createRevision: present?.createRevision ?? revision.number,
            modRevision: revision.number, version: (present?.version ?? 0) + 1,
            lease: lease, superseding: present)
          added = record
          return record
        }
        if let added { account(for: added, replacing: replaced) }
        if oldLease != lease {
          if oldLease != 0 { contents.leases.detach(key, from: oldLease) }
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
    noteChange(of: record.key)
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
