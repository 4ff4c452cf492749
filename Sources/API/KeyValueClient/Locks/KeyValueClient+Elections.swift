public import BinaryCodec
public import ClientProtocol
internal import RaftTypes

// An election is a lock whose holder, the leader, publishes a value. This client acquires the lock
// through `/v1/locks`. The `/v1/elections` API and etcd's clients use the same keys, so there is
// only one leader even if candidates use different APIs.
extension KeyValueClient {
  /// Campaigns in an election and returns once this client is the leader. Throws `locked` if that
  /// takes longer than `request.wait`.
  ///
  /// - Parameter value: the value to publish as leader, such as an address.
  public func campaign(
    _ name: some Storable, value: some Storable, _ request: LockRequest = LockRequest()
  ) async throws(ClientError) -> HeldLock {
    var request = request
    request.value = value.storedBytes
    return try await lock(name, request)
  }

  /// Runs `body` as the leader, then resigns. If leadership is lost meanwhile, `body` is canceled
  /// and `lockLost` is thrown.
  public func withLeadership<Result: Sendable>(
    of name: some Storable, value: some Storable, _ request: LockRequest = LockRequest(),
    _ body: @escaping @Sendable (HeldLock) async throws -> Result
  ) async throws -> Result {
    try await campaign(name, value: value, request).runAndRelease(body)
  }

  /// Returns the election's current leader, or nil if there is none.
  public func leader(of name: some Storable) async throws(ClientError) -> LeaderView? {
    let election = LockGuard(name: name.storedBytes, token: Revision(0))
    var items: [KeyValue] = []
    for try await item in range(RangeQuery(range: election.places)) { items.append(item) }
    return LeaderView(items, of: election)
  }

  /// Yields the current leader, then each change of leader. An element is nil while there is no
  /// leader.
  public func leaders(of name: some Storable) -> LeaderSequence {
    let election = LockGuard(name: name.storedBytes, token: Revision(0))
    return LeaderSequence(election: election, candidates: mirror(election.places))
  }
}

/// The current leader of an election, as reported to observers.
public struct LeaderView: Hashable, Sendable {
  /// The fencing token, which is greater than that of every previous leader.
  public let token: Revision
  /// The value published by the leader.
  public let value: Bytes
  package let lease: LeaseID?

  /// The oldest candidate is the leader. Candidates of a nested election such as `a/b` do not count
  /// for `a`.
  fileprivate init?(_ items: [KeyValue], of election: LockGuard) {
    let candidates = items.filter { election.isPlace($0.key) }
    guard let first = candidates.min(by: { $0.createRevision < $1.createRevision }) else {
      return nil
    }
    token = first.createRevision
    (value, lease) = (first.value, first.lease)
  }

  /// The value as text. Invalid UTF-8 becomes the replacement character.
  public var valueText: String { String(decoding: value, as: UTF8.self) }
}

/// A stream of an election's successive leaders, as returned by `KeyValueClient.leaders`.
public struct LeaderSequence: AsyncSequence, Sendable {
  /// An element is nil while there is no leader.
  public typealias Element = LeaderView?
  /// The error that iteration can throw.
  public typealias Failure = ClientError

  let election: LockGuard
  let candidates: MirrorSequence

  /// No request is sent until the first call to `next`.
  public func makeAsyncIterator() -> Iterator {
    Iterator(election: election, candidates: candidates.makeAsyncIterator())
  }

  /// Not thread-safe: iterate from a single task.
  public struct Iterator: AsyncIteratorProtocol {
    private let election: LockGuard
    private var candidates: MirrorSequence.Iterator
    private var last: LeaderView??

    fileprivate init(election: LockGuard, candidates: MirrorSequence.Iterator) {
      self.election = election
      self.candidates = candidates
    }

    /// Returns the current leader on the first call, then waits for each change of leader. Returns
    /// nil once the task is canceled.
    public mutating func next(
      isolation actor: isolated (any Actor)? = #isolation
    ) async throws(ClientError) -> LeaderView?? {
      while let keys = try await candidates.next() {
        let leader = LeaderView(keys.all, of: election)
        guard last != .some(leader) else { continue }
        last = .some(leader)
        return .some(leader)
      }
      return nil
    }
  }
}
