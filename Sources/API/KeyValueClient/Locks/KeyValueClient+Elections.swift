public import BinaryCodec
public import ClientProtocol
internal import RaftTypes

// An election is a lock whose holder says something: the leader. So it is asked for as a lock
// (`/v1/locks`) and stands where those of `/v1/elections` and of etcd's clients do: all of them
// exclude each other.
extension KeyValueClient {
  /// Stands for election and returns once this client leads. Throws `locked` when others do for
  /// longer than `request.wait`.
  ///
  /// - Parameter value: what others read of the leader, its address for example.
  public func campaign(
    _ name: some Storable, value: some Storable, _ request: LockRequest = LockRequest()
  ) async throws(ClientError) -> HeldLock {
    var request = request
    request.value = value.storedBytes
    return try await lock(name, request)
  }

  /// Does something while this client leads, and resigns. When leadership is lost meanwhile, the
  /// task of `body` is cancelled, and `lockLost` is thrown.
  public func withLeadership<Result: Sendable>(
    of name: some Storable, value: some Storable, _ request: LockRequest = LockRequest(),
    _ body: @escaping @Sendable (HeldLock) async throws -> Result
  ) async throws -> Result {
    try await campaign(name, value: value, request).during(body)
  }

  /// Who leads; nil: nobody.
  public func leader(of name: some Storable) async throws(ClientError) -> LeaderView? {
    let election = LockGuard(name: name.storedBytes, token: Revision(0))
    var items: [KeyValue] = []
    for try await item in range(RangeQuery(range: election.places)) { items.append(item) }
    return LeaderView(items, of: election)
  }

  /// Who leads, and who does after each change; nil while nobody does.
  public func leaders(of name: some Storable) -> LeaderSequence {
    let election = LockGuard(name: name.storedBytes, token: Revision(0))
    return LeaderSequence(election: election, places: mirror(election.places))
  }
}

/// The leader of an election as others see it.
public struct LeaderView: Hashable, Sendable {
  /// Larger than that of every leader before.
  public let token: Revision
  /// What it says of itself.
  public let value: Bytes

  /// The first who came leads. Those who stand at `a/b` do not stand at `a`.
  fileprivate init?(_ items: [KeyValue], of election: LockGuard) {
    let places = items.filter { election.isPlace($0.key) }
    guard let first = places.min(by: { $0.createRevision < $1.createRevision }) else { return nil }
    token = first.createRevision
    value = first.value
  }

  /// The value as text; what is no UTF-8 becomes the replacement character.
  public var valueText: String { String(decoding: value, as: UTF8.self) }
}

/// The leaders of an election, one after the other; see `KeyValueClient.leaders`.
public struct LeaderSequence: AsyncSequence, Sendable {
  /// Nil: nobody leads.
  public typealias Element = LeaderView?
  /// What ends the sequence.
  public typealias Failure = ClientError

  let election: LockGuard
  let places: MirrorSequence

  /// Asks for nothing before the first `next`.
  public func makeAsyncIterator() -> Iterator {
    Iterator(election: election, places: places.makeAsyncIterator())
  }

  /// No lock: one task iterates.
  public struct Iterator: AsyncIteratorProtocol {
    private let election: LockGuard
    private var places: MirrorSequence.Iterator
    private var last: LeaderView??

    fileprivate init(election: LockGuard, places: MirrorSequence.Iterator) {
      self.election = election
      self.places = places
    }

    /// The leader now, then after each change; nil once the task was cancelled.
    public mutating func next(
      isolation actor: isolated (any Actor)? = #isolation
    ) async throws(ClientError) -> LeaderView?? {
      while let keys = try await places.next() {
        let leader = LeaderView(keys.all, of: election)
        guard last != .some(leader) else { continue }
        last = .some(leader)
        return .some(leader)
      }
      return nil
    }
  }
}
