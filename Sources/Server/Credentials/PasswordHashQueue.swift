internal import ClientProtocol
internal import ClientServices
internal import NIOCore
internal import NIOPosix

/// Hashes passwords off the event loop, in order, skipping canceled requests.
final class PasswordHashQueue {
  private struct Job {
    let isWanted: () -> Bool
    let run: () -> Void
    let drop: () -> Void
  }

  private let loop: any EventLoop
  /// The number of hashing threads, chosen to leave one CPU core free for Raft.
  private let threads = max(1, min(Limits.hashThreads, System.coreCount - 1))
  private let pool: NIOThreadPool
  private var waiting = CircularBuffer<Job>()
  private var running = 0

  init(on loop: any EventLoop) {
    self.loop = loop
    pool = NIOThreadPool(numberOfThreads: threads)
    pool.start()
  }

  func stop() {
    waiting.removeAll()
    pool.shutdownGracefully { _ in }
  }

  func run<Value: Sendable>(
    isWanted: @escaping () -> Bool, _ work: @escaping @Sendable () -> Value,
    completion: @escaping Completion<Value>
  ) {
    guard waiting.count < Limits.maxQueuedHashes else {
      return completion(.failure(.tooManyPasswords))
    }
    let run = { [self] in
      pool.runIfActive(eventLoop: loop) { work() }.assumeIsolated().whenComplete { result in
        self.running -= 1
        completion(result.mapError { _ in .tooManyPasswords })
        self.startNext()
      }
    }
    waiting.append(
      Job(isWanted: isWanted, run: run, drop: { completion(.failure(.tooManyPasswords)) }))
    startNext()
  }

  private func startNext() {
    while running < threads, let job = waiting.popFirst() {
      guard job.isWanted() else {
        job.drop()
        continue
      }
      running += 1
      job.run()
    }
  }
}

extension ClientError {
  fileprivate static let tooManyPasswords = ClientError(
    .overloaded, "too many passwords are waiting to be verified; retry later", outcome: .notApplied,
    retryable: true)
}
