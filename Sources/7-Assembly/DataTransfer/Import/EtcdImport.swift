package import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
package import KeyValueClient
internal import RaftTypes

/// Copies the keys and leases of an etcd, and optionally follows its changes.
package struct EtcdImport: Sendable {
  private let source: EtcdSource
  private let client: KeyValueClient
  private let leases: CopiedLeases
  private(set) var copied = 0
  private(set) var followed = 0
  /// Puts that were skipped because they exceed `SizeLimits`.
  private var skipped = 0
  /// Everything up to this revision of etcd's is here.
  private(set) var revision: UInt64 = 0
  private let monitor: any ProgressMonitor
  /// Whether the cluster's level lets keys keep their create revisions and versions.
  private let keepsOrigins: Bool

  /// Checks that the etcd responds, and raises the cluster's revision far above etcd's.
  package init(
    from endpoint: Endpoint, encryption: ClientEncryption, login: EtcdSource.Login?,
    to client: KeyValueClient,
    monitor: any ProgressMonitor
  ) async throws {
    source = EtcdSource(endpoint, deadline: .seconds(5), encryption: encryption, login: login)
    leases = CopiedLeases(source, client)
    self.client = client
    self.monitor = monitor
    let newest: UInt64
    do throws(ClientError) { try await source.authenticate() } catch
      where error.code == .badRequest
    {
      throw CommandFailure(
        "etcd at \(endpoint) rejected --etcd-user: invalid user name or password, or "
          + "authentication is not enabled there", status: .usage)
    } catch {
      throw Self.unreachable(endpoint, error)
    }
    do throws(ClientError) {
      newest = try await source.page(from: [0], at: 0, limit: 1).revision
    } catch {
      guard error.code == .badRequest else { throw Self.unreachable(endpoint, error) }
      let advice =
        login == nil
        ? "If etcd has authentication enabled, specify --etcd-user; for TLS, specify --etcd-cacert"
        : "The user in --etcd-user needs read permission for every key"
      throw CommandFailure(
        "etcd at \(endpoint) rejected the request to read all keys. \(advice)", status: .usage)
    }
    keepsOrigins = try await client.status().level >= Level(4)
    if !keepsOrigins {
      monitor.warn(
        "below feature level 4, imported keys lose their creation order, so a client waiting "
          + "for a lock can become its holder; to preserve the order, run `kvctl cluster "
          + "upgrade` and repeat the import")
    }
    try await client.raiseRevision(to: Self.revision(above: newest))
  }

  private static func unreachable(_ endpoint: Endpoint, _ error: ClientError) -> CommandFailure {
    CommandFailure(
      "cannot connect to etcd at \(endpoint): \(error.message). etcd must be 3.4 or newer; "
        + "for TLS, specify --etcd-cacert, --etcd-cert and --etcd-key", status: .unavailable)
  }

  /// Copies all keys.
  /// - Parameters:
  ///   - following: then copies every change, until it is interrupted.
  ///   - report: gets a summary after each of the two phases.
  package func run(
    following: Bool, report: @escaping @Sendable (String) throws -> Void
  ) async throws {
    let keeping = Task { await leases.keep() }
    defer { keeping.cancel() }
    let working = Task {
      var work = self
      try await work.copy()
      guard !monitor.isInterrupted else {
        throw CommandFailure(
          "interrupted after \(Figures.counted(work.copied, "key")); repeat the import")
      }
      try report(
        "copied \(Figures.counted(work.copied, "key")) as of etcd revision \(work.revision)")
      try work.checkComplete()
      if following { try await work.follow() }
      return work
    }
    // Cancellation ends the watch; a write in progress is completed.
    let watching = Task {
      while !monitor.isInterrupted { try await Task.sleep(for: .milliseconds(100)) }
      working.cancel()
    }
    defer { watching.cancel() }
    var work = try await working.value
    if following {
      monitor.stopPolling()
      try await work.catchUp()
      try work.checkComplete()
      try report(
        "replicated \(Figures.grouped(work.followed)) changes; up to date with etcd revision "
          + "\(work.revision)")
    }
    // Gives the leases' holders time to switch clusters.
    await leases.renew()
    let missing = following ? try await work.missing() : 0
    guard missing == 0 else {
      throw CommandFailure(
        "etcd is \(missing) revisions ahead: a client is still writing to it; stop that client, "
          + "and repeat the import"
      )
    }
  }

  /// A round number, and so far ahead that etcd does not get there while it is followed.
  private static func revision(above etcds: UInt64) -> Revision {
    let step: UInt64 = 10_000_000_000
    return Revision((min(etcds, .max / 2) / step + 2) * step)
  }

  /// The keys as they are at one revision.
  mutating func copy() async throws(ClientError) {
    var (start, size): (Bytes, PageSize) = ([0], PageSize())
    while !monitor.isInterrupted {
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
      monitor.update(share: nil, "\(Figures.grouped(copied)) keys")
      guard page.more, let last = page.items.last else { break }
      start = last.key + [0]
    }
    monitor.clear()
  }

  /// Does here what is done there, until the user interrupts.
  mutating func follow() async throws(ClientError) {
    var isFailing = false
    while !monitor.isInterrupted {
      do throws(ClientError) {
        let changes = try await source.changes(after: revision)
        while !monitor.isInterrupted {
          try await apply(changes.next())
          isFailing = false
        }
      } catch {
        guard !monitor.isInterrupted else { break }
        guard error.retryable else { throw error }
        if !isFailing {
          monitor.warn("retrying: \(error.message)")
        }
        isFailing = true
        try? await Task.sleep(for: .milliseconds(500))
      }
    }
    monitor.clear()
  }

  /// Copies the changes that etcd has had until now and that `follow` has not reached.
  mutating func catchUp() async throws(ClientError) {
    let target = revision + (try await missing())
    guard revision < target else { return }
    monitor.warn("copying the changes up to revision \(target); press Ctrl-C again to abort")
    let changes = try await source.changes(after: revision)
    while revision < target { try await apply(changes.next()) }
    monitor.clear()
  }

  private mutating func apply(_ event: EtcdChanges.News) async throws(ClientError) {
    followed += try await write(event.changes)
    revision = max(revision, event.revision)
    monitor.update(share: nil, "\(Figures.grouped(followed)) changes, to revision \(revision)")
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
      "the copy is incomplete: skipped \(Figures.counted(skipped, "key")) over the size "
        + "limits; shorten or delete each in etcd, and repeat the import")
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
      return write.rejection() == nil ? write : nil
    case .put(let item):
      var write = WriteBatch.Write(key: item.key, value: item.value)
      if let rejection = write.rejection() {
        monitor.warn("skipped \(rejection)")
        skipped += 1
        return nil
      }
      if keepsOrigins, item.createRevision > 1, item.version > 0 {
        write.origin = KeyOrigin(
          createRevision: Revision(item.createRevision), version: item.version)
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
