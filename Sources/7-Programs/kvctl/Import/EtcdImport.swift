internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient

/// Copies the keys of an etcd with their leases, and follows what happens to them there.
struct EtcdImport {
  private let source: EtcdSource
  private let client: KeyValueClient
  private let leases: CopiedLeases
  private(set) var copied = 0
  private(set) var followed = 0
  /// Puts that were skipped because they exceed `SizeLimits`.
  private var skipped = 0
  /// Everything up to this revision of etcd's is here.
  private(set) var revision: UInt64 = 0
  private var bar = ProgressBar()

  init(_ source: EtcdSource, _ client: KeyValueClient, _ leases: CopiedLeases) {
    self.source = source
    self.client = client
    self.leases = leases
  }

  /// The keys as they are at one revision.
  mutating func copy() async throws(ClientError) {
    var (start, size): (Bytes, PageSize) = ([0], PageSize())
    while !Interruption.isRequested {
      let page: EtcdSource.Page
      do throws(ClientError) {
        page = try await source.page(from: start, at: revision, limit: size.keys)
      } catch {
        // A page that is far too large may also time out, or make the server close the connection.
        guard [.tooLarge, .timeout, .connectionLost].contains(error.code), size.shrink() else {
          throw error
        }
        continue
      }
      if revision == 0 { revision = page.revision }
      size.received(
        keys: page.items.count, bytes: page.items.reduce(0) { $0 + $1.key.count + $1.value.count })
      copied += try await write(page.items.map { .put($0) })
      bar.update(share: nil, "\(Figures.grouped(copied)) keys")
      guard page.more, let last = page.items.last else { break }
      start = last.key + [0]
    }
    bar.clear()
  }

  /// Does here what is done there, until the user interrupts.
  mutating func follow() async throws(ClientError) {
    var isFailing = false
    while !Interruption.isRequested {
      do throws(ClientError) {
        let changes = try await source.changes(after: revision)
        while !Interruption.isRequested {
          try await apply(changes.next())
          isFailing = false
        }
      } catch {
        guard !Interruption.isRequested else { break }
        guard error.retryable else { throw error }
        if !isFailing {
          bar.clear()
          Terminal.complain("retrying: \(error.message)")
        }
        isFailing = true
        try? await Task.sleep(for: .milliseconds(500))
      }
    }
    bar.clear()
  }

  /// Copies the changes that etcd has had until now and that `follow` has not reached.
  mutating func catchUp() async throws(ClientError) {
    let target = revision + (try await missing())
    guard revision < target else { return }
    Terminal.complain("copying the changes up to revision \(target); interrupt again to give up")
    let changes = try await source.changes(after: revision)
    while revision < target { try await apply(changes.next()) }
    bar.clear()
  }

  private mutating func apply(_ news: EtcdChanges.News) async throws(ClientError) {
    followed += try await write(news.changes)
    revision = max(revision, news.revision)
    bar.update(share: nil, "\(Figures.grouped(followed)) changes, to revision \(revision)")
  }

  /// How many revisions of etcd's are not here yet.
  func missing() async throws(ClientError) -> UInt64 {
    let newest = try await source.page(from: [0], at: 0, limit: 1).revision
    return newest > revision ? newest - revision : 0
  }

  /// Fails if a key was skipped. The others are copied first, so that one run names all of them.
  func checkComplete() throws(CommandFailure) {
    guard skipped > 0 else { return }
    throw CommandFailure(
      "the copy is incomplete: skipped \(Figures.counted(skipped, "key")) beyond the size limits; "
        + "shorten or delete each in etcd, and repeat the import")
  }

  /// - Returns: how many of the changes were not skipped for their size.
  private mutating func write(_ changes: [EtcdChanges.Change]) async throws(ClientError) -> Int {
    let skippedBefore = skipped
    var batch = WriteBatch()
    for change in changes {
      guard let next = try await translate(change) else { continue }
      if !batch.hasRoom(for: next) { try await send(&batch) }
      batch.append(next)
    }
    try await send(&batch)
    return changes.count - (skipped - skippedBefore)
  }

  /// Nil: there is nothing to write.
  private mutating func translate(
    _ change: EtcdChanges.Change
  ) async throws(ClientError) -> WriteBatch.Write? {
    switch change {
    case .delete(let key):
      let write = WriteBatch.Write(key: key, value: nil)
      // A key that is too long was never copied.
      return write.rejection == nil ? write : nil
    case .put(let item):
      var write = WriteBatch.Write(key: item.key, value: item.value)
      if let rejection = write.rejection {
        bar.clear()
        Terminal.complain("skipped \(rejection)")
        skipped += 1
        return nil
      }
      guard item.lease != 0 else { return write }
      // A key whose lease has expired is about to be deleted there.
      guard try await leases.has(item.lease) else { return nil }
      write.lease = LeaseID(item.lease)
      return write
    }
  }

  private func send(_ batch: inout WriteBatch) async throws(ClientError) {
    guard !batch.isEmpty else { return }
    try await client.transact(batch.transaction, ifUnknown: .sendAgain)
    batch = WriteBatch()
  }
}
