internal import NIOCore

/// A FIFO semaphore that limits the total weight of running jobs to a fixed capacity. A job that is
/// heavier than the whole capacity starts when no other job is running.
final class WeightedSemaphore {
  /// A granted or pending reservation of part of the capacity.
  final class Permit {
    fileprivate let weight: Int
    fileprivate var start: (() -> Void)?
    fileprivate var isGranted = false

    init(weight: Int) { self.weight = weight }
  }

  private let capacity: Int
  private(set) var used = 0
  private var queue = CircularBuffer<Permit>()
  private var canceledCount = 0
  private var isStarting = false

  init(capacity: Int) { self.capacity = capacity }

  /// Grants `permit` and runs `start` once enough capacity is free, possibly before this method
  /// returns.
  func acquire(_ permit: Permit, _ start: @escaping () -> Void) {
    permit.start = start
    queue.append(permit)
    startWaiting()
  }

  var hasWaiters: Bool { queue.count > canceledCount }

  /// Whether `acquire` would start work of this weight at once.
  func hasRoom(for weight: Int) -> Bool {
    !isStarting && !hasWaiters && (used == 0 || used + weight <= capacity)
  }

  /// Releases a granted permit, or cancels a pending one.
  func release(_ permit: Permit) {
    if permit.isGranted {
      permit.isGranted = false
      used -= permit.weight
    } else if permit.start.take() != nil {
      canceledCount += 1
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
      guard permit.start == nil || used == 0 || used + permit.weight <= capacity else { return }
      queue.removeFirst()
      guard let start = permit.start.take() else {
        canceledCount -= 1
        continue
      }
      permit.isGranted = true
      used += permit.weight
      start()
    }
  }
}
