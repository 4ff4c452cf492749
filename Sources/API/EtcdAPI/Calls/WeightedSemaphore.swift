internal import ClientConnections
internal import NIOCore

/// A FIFO semaphore that limits the total weight of running jobs to a fixed capacity. A job that is
/// heavier than the whole capacity starts when no other job is running. The jobs of light
/// users bypass the queue, within a reserve (`FairShare`).
///
/// A semaphore is confined to one event loop. Semaphores that share a capacity are served
/// round-robin, because each queues only its oldest job there.
final class WeightedSemaphore {
  /// A granted or pending reservation of part of the capacity. It is used only once.
  final class Permit {
    let weight: Int
    fileprivate var start: (() -> Void)?
    fileprivate var isGranted = false
    /// Whether the permit is queued in a shared capacity, or its wakeup is in flight.
    fileprivate var awaitsWakeup = false

    /// The account that is charged for `weight`, both while the permit waits and while it is held.
    fileprivate var account: ClientAccount?
    fileprivate var isFromReserve = false

    init(weight: Int) { self.weight = weight }
  }

  private let capacity: SemaphoreCapacity
  /// Nil if the capacity is not shared, so that only this semaphore's releases can free it.
  private let loop: (any EventLoop)?
  private var queue = CircularBuffer<Permit>()
  private var canceledCount = 0
  private var isStarting = false

  init(capacity: Int) { (self.capacity, loop) = (SemaphoreCapacity(capacity), nil) }

  init(sharing capacity: SemaphoreCapacity, on loop: any EventLoop) {
    (self.capacity, self.loop) = (capacity, loop)
  }

  /// The granted weight, on all event loops.
  var used: Int { capacity.used }

  /// Whether a job is waiting, on any event loop.
  var hasWaiters: Bool { queue.count > canceledCount || capacity.hasWaiters }

  /// Grants `permit` and runs `start` once enough capacity is free, possibly before this method
  /// returns.
  func acquire(
    _ permit: Permit, for account: ClientAccount? = nil, isUrgent: Bool = false,
    _ start: @escaping () -> Void
  ) {
    if !isStarting, tryAcquire(permit, for: account, isUrgent: isUrgent) { return start() }
    charge(permit, to: account)
    permit.start = start
    queue.append(permit)
    startWaiting()
  }

  /// Grants `permit` if that needs no waiting.
  func tryAcquire(_ permit: Permit, for account: ClientAccount? = nil, isUrgent: Bool = false)
    -> Bool
  {
    permit.isGranted = queue.count == canceledCount && capacity.tryTake(permit.weight)
    if !permit.isGranted, let own = account?[.requestBytes] {
      permit.isFromReserve = capacity.tryTakeReserve(permit.weight, own: own, isUrgent: isUrgent)
    }
    guard permit.isGranted || permit.isFromReserve else { return false }
    charge(permit, to: account)
    return true
  }

  private func charge(_ permit: Permit, to account: ClientAccount?) {
    permit.account = account
    account?.add(permit.weight, to: .requestBytes)
  }

  /// Releases a granted permit, or cancels a pending one.
  func release(_ permit: Permit) {
    permit.account.take()?.add(-permit.weight, to: .requestBytes)
    guard !permit.isFromReserve else {
      permit.isFromReserve = false
      return capacity.releaseReserve(permit.weight)
    }
    if permit.start.take() != nil { canceledCount += 1 }
    if permit.isGranted {
      permit.isGranted = false
      capacity.release(permit.weight)
    } else if permit.awaitsWakeup {
      capacity.withdraw(ObjectIdentifier(permit))
    }
    if canceledCount > queue.count / 2 {
      queue = CircularBuffer(queue.filter { $0.start != nil })
      canceledCount = 0
    }
    startWaiting()
  }

  private func startWaiting() {
    guard !isStarting else { return }
    isStarting = true
    defer { isStarting = false }
    while let permit = queue.first {
      if permit.start == nil || permit.isGranted {
        queue.removeFirst()
        if let start = permit.start.take() { start() } else { canceledCount -= 1 }
      } else if permit.awaitsWakeup {
        return
      } else if capacity.tryTake(permit.weight) {
        permit.isGranted = true
      } else {
        guard let loop else { return }
        awaitWakeup(of: permit, on: loop)
      }
    }
  }

  private func awaitWakeup(of permit: Permit, on loop: any EventLoop) {
    permit.awaitsWakeup = true
    let wake = NIOLoopBound({ self.wake(permit) }, eventLoop: loop)
    capacity.enqueue(
      SemaphoreCapacity.Waiter(id: ObjectIdentifier(permit), weight: permit.weight) {
        if loop.inEventLoop { wake.value() } else { loop.execute { wake.value() } }
      })
  }

  private func wake(_ permit: Permit) {
    (permit.awaitsWakeup, permit.isGranted) = (false, true)
    // The permit may have been canceled while its wakeup was in flight.
    if permit.start == nil { release(permit) } else { startWaiting() }
  }
}
