internal import CProcess
internal import Glibc
internal import ProcessSupport
internal import Synchronization

/// Tracks a child process from vfork(2) until exec(2) completes. The forking thread is blocked
/// meanwhile, so each launch has its own thread. Killing the child unblocks that thread.
final class ProgramLaunch: Sendable {
  /// The launches whose threads are still blocked. Some file systems make a child unkillable.
  private static let blocked = Mutex<[ProgramLaunch]>([])

  private let invocation: ProcessInvocation
  private let output: Int32?
  private let deadline = SuspendingClock.now + .seconds(ExternalPath.timeoutSeconds)
  private let outcome = Mutex<Result<Void, SpawnError>?>(nil)
  /// The semaphore orders the accesses to `pid`.
  nonisolated(unsafe) private let shared = UnsafeMutablePointer<child_launch>.allocate(capacity: 1)

  init(_ invocation: ProcessInvocation, output: Int32?) {
    (self.invocation, self.output) = (invocation, output)
    shared.initialize(to: child_launch())
    sem_init(forked, 0, 0)
  }

  deinit {
    sem_destroy(forked)
    shared.deallocate()
  }

  private var forked: UnsafeMutablePointer<sem_t> {
    UnsafeMutableRawPointer(shared).assumingMemoryBound(to: sem_t.self)
  }

  var isPending: Bool { outcome.withLock { $0 == nil } }

  var error: SpawnError? {
    outcome.withLock { if case .failure(let error) = $0 { error } else { nil } }
  }

  /// Returns the child's process ID as soon as it exists.
  func start() throws(SpawnError) -> Int32 {
    let isHung = Self.blocked.withLock { launches in
      launches.contains { $0.invocation.arguments.first == program && $0.deadline <= .now }
    }
    guard !isHung else { throw timeoutError }
    Self.blocked.withLock { $0.append(self) }
    let isSilent = ChildProcess.isOutputBlocked.withLock { $0 }()
    let code = DedicatedThread.start("launch") { [self] in
      let result = Result { () throws(SpawnError) in
        try invocation.withPlan(output: output) { child_start_announced($0, isSilent, shared) }
      }
      outcome.withLock { $0 = $0 ?? result }
      sem_post(forked)
      unblock()
    }
    guard code == 0 else {
      unblock()
      throw SpawnError(invocation, code)
    }
    while sem_wait(forked) != 0 {}
    guard shared.pointee.pid > 0 else { throw error ?? SpawnError(invocation, EAGAIN) }
    return shared.pointee.pid
  }

  private func unblock() { Self.blocked.withLock { $0.removeAll { $0 === self } } }

  private var program: String { invocation.arguments.first ?? "" }

  private var timeoutError: SpawnError {
    SpawnError(description: "cannot run a program: \(ExternalPath(program).timeout)")
  }

  /// Returns true once, if exec has not ended in time.
  func timeOutIfDue() -> Bool {
    outcome.withLock { outcome in
      guard outcome == nil, deadline <= .now else { return false }
      outcome = .failure(timeoutError)
      return true
    }
  }
}
