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
  /// Everything up to this revision of etcd's is here.
  private(set) var revision: UInt64 = 0
  private var bar = ProgressBar()

  /// What a node takes in one transaction.
  private static let steps = 128
  private static let bytes = 1 << 20
  private static let page = 500

  init(_ source: EtcdSource, _ client: KeyValueClient, _ leases: CopiedLeases) {
    self.source = source
    self.client = client
    self.leases = leases
  }

  /// The keys as they are at one revision.
  mutating func copy() async throws(ClientError) {
    var (start, limit): (Bytes, Int) = ([0], Self.page)
    while !Interruption.isRequested {
      let page: EtcdSource.Page
      do throws(ClientError) {
        page = try await source.page(from: start, at: revision, limit: limit)
      } catch {
        guard error.code == .tooLarge, limit > 1 else { throw error }
        limit = max(1, limit / 8)
        continue
      }
      if revision == 0 { revision = page.revision }
      try await write(page.items.map { .put($0) })
      copied += page.items.count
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
          let news = try await changes.next()
          try await write(news.changes)
          isFailing = false
          followed += news.changes.count
          revision = max(revision, news.revision)
          bar.update(share: nil, "\(Figures.grouped(followed)) changes, to revision \(revision)")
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

  /// How many revisions of etcd's are not here yet.
  func missing() async throws(ClientError) -> UInt64 {
    let newest = try await source.page(from: [0], at: 0, limit: 1).revision
    return newest > revision ? newest - revision : 0
  }

  private mutating func write(_ changes: [EtcdChanges.Change]) async throws(ClientError) {
    var (steps, keys, bytes): ([Transaction.Step], Set<Bytes>, Int) = ([], [], 0)
    for change in changes {
      let key = change.key
      if keys.contains(key) || steps.count == Self.steps || bytes > Self.bytes {
        try await write(steps)
        (steps, keys, bytes) = ([], [], 0)
      }
      keys.insert(key)
      switch change {
      case .delete: steps.append(.delete(Delete(range: .key(key))))
      case .put(let item):
        var lease: LeaseID?
        if item.lease != 0 {
          // A key whose lease has ended is about to be deleted there.
          guard try await leases.has(item.lease) else { continue }
          lease = LeaseID(item.lease)
        }
        bytes += key.count + item.value.count
        steps.append(.put(Put(key: key, value: item.value, lease: lease)))
      }
    }
    try await write(steps)
  }

  private func write(_ steps: [Transaction.Step]) async throws(ClientError) {
    guard !steps.isEmpty else { return }
    try await client.transact(
      Transaction(compare: [], success: steps, failure: []), ifUnknown: .sendAgain)
  }
}

extension EtcdChanges.Change {
  fileprivate var key: Bytes {
    switch self {
    case .put(let item): item.key
    case .delete(let key): key
    }
  }
}
