internal import ClientConnections
internal import ClientProtocol
internal import FoundationEssentials
internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// Hashes passwords for all event loops, skipping canceled requests. Users take turns, so that
/// wrong passwords for one do not delay another. Concurrent requests with one digest share a hash.
///
/// Tasks are submitted to event loops only under the lock, so that none is submitted after `stop`.
final class PasswordHashQueue: Sendable {
  typealias Outcome = Result<PasswordDerivedKey?, ClientError>

  private struct Callbacks {
    let isWanted: () -> Bool
    let completion: (Outcome) -> Void
  }

  /// Emptied on completion, so that the callbacks are released on their own loop.
  private typealias Waiter = NIOLoopBoundBox<Callbacks?>

  private struct Job {
    let work: @Sendable () -> PasswordDerivedKey?
    var waiters: [Waiter]
    /// The result of hashing. The job is kept until its first waiter has been able to cache it.
    var outcome: Outcome?
  }

  private struct State {
    var jobs: [Data: Job] = [:]
    /// The digests of the jobs that have not started.
    var queued = FairQueue<String?, Data>()
    var running = 0
    var hashCount = 0
    var isStopped = false
  }

  /// The number of hashing threads, chosen to leave one CPU core free for Raft.
  let threads = max(1, min(Limits.hashThreads, System.coreCount - 1))
  private let pool: NIOThreadPool
  private let state = Mutex(State())

  init() {
    pool = NIOThreadPool(numberOfThreads: threads)
    pool.start()
  }

  /// The number of hashes computed so far.
  var hashCount: Int { state.withLock { $0.hashCount } }

  func stop() {
    state.withLock { state in
      for waiter in state.jobs.values.flatMap(\.waiters) {
        waiter.eventLoop.execute { waiter.value.take()?.completion(.failure(.hashingStopped)) }
      }
      (state.jobs, state.queued, state.isStopped) = ([:], FairQueue(), true)
    }
    pool.shutdownGracefully { _ in }
  }

  /// Must be called on `loop`, where `isWanted` and `completion` run.
  /// - Parameter user: Nil for all names that do not exist, so that inventing them gains no turns.
  func run(
    _ digest: Data, for user: String? = nil, on loop: any EventLoop, isWanted: @escaping () -> Bool,
    _ work: @escaping @Sendable () -> PasswordDerivedKey?, completion: @escaping (Outcome) -> Void
  ) {
    let waiter = Waiter(Callbacks(isWanted: isWanted, completion: completion), eventLoop: loop)
    let outcome = state.withLock { state -> Outcome? in
      guard !state.isStopped else { return .failure(.hashingStopped) }
      if let job = state.jobs[digest] {
        if job.outcome == nil { state.jobs[digest]?.waiters.append(waiter) }
        return job.outcome
      }
      let own = state.queued.count(of: user)
      guard Limits.queuedHashes.admits(1, total: state.queued.count, own: own) else {
        return .failure(.tooManyPasswords)
      }
      state.jobs[digest] = Job(work: work, waiters: [waiter])
      state.queued.append(digest, for: user)
      startNext(&state)
      return nil
    }
    if let outcome { completion(outcome) }
  }

  private func startNext(_ state: inout State) {
    guard state.running < threads, let digest = state.queued.popFirst() else { return }
    state.running += 1
    offerThread(to: digest, &state)
  }

  /// Only a waiter's own loop can check whether its client is still connected.
  private func offerThread(to digest: Data, _ state: inout State) {
    guard let job = state.jobs[digest], let waiter = job.waiters.first else {
      state.jobs[digest] = nil
      state.running -= 1
      return startNext(&state)
    }
    waiter.eventLoop.execute { [self] in
      if waiter.value?.isWanted() == true {
        return pool.submit { if case .active = $0 { self.finish(digest, with: job.work()) } }
      }
      self.state.withLock {
        $0.jobs[digest]?.waiters.removeFirst()
        offerThread(to: digest, &$0)
      }
      waiter.value.take()?.completion(.failure(.tooManyPasswords))
    }
  }

  private func finish(_ digest: Data, with key: PasswordDerivedKey?) {
    state.withLock { state in
      state.jobs[digest]?.outcome = .success(key)
      for (index, waiter) in (state.jobs[digest]?.waiters ?? []).enumerated() {
        waiter.eventLoop.execute {
          waiter.value.take()?.completion(.success(key))
          if index == 0 { self.state.withLock { $0.jobs[digest] = nil } }
        }
      }
      state.hashCount += 1
      state.running -= 1
      startNext(&state)
    }
  }
}

extension ClientError {
  fileprivate static let tooManyPasswords = ClientError(
    .overloaded, "too many passwords are waiting to be verified; retry later", outcome: .notApplied,
    retryable: true)
  fileprivate static let hashingStopped = ClientError(
    .overloaded, "this node is stopping and verifies no more passwords; use another node",
    outcome: .notApplied, retryable: true)
}
