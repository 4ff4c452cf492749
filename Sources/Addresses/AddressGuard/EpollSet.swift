import CProcess
import Glibc

/// An epoll(7) instance.
final class EpollSet {
  private let descriptor: Int32
  private var ready = [Int32](repeating: -1, count: Limits.descriptorsPerIteration)

  init() throws(SystemError) {
    let created = process_waiting_set()
    guard created >= 0 else { throw SystemError("epoll_create", code: -created) }
    descriptor = created
  }

  deinit { close(descriptor) }

  func add(_ other: Int32) throws(SystemError) {
    let code = process_waiting_add(descriptor, other)
    guard code == 0 else { throw SystemError("epoll_ctl", code: code) }
  }

  /// Stops monitoring the descriptor `other`. Call this before closing that descriptor, because its
  /// number may be reused afterwards.
  func remove(_ other: Int32) { process_waiting_remove(descriptor, other) }

  /// Waits for events and returns the descriptors that are readable or closed, or an empty array on
  /// timeout. A timeout of -1 waits forever.
  func next(within milliseconds: Int32) throws(SystemError) -> [Int32] {
    let capacity = Int32(ready.count)
    var count = process_waiting_next(descriptor, &ready, capacity, milliseconds)
    // epoll_wait fails with EINTR when a suspended process resumes. Poll again without blocking, to
    // collect the events that arrived during the suspension.
    while count == -EINTR { count = process_waiting_next(descriptor, &ready, capacity, 0) }
    guard count >= 0 else { throw SystemError("epoll_wait", code: -count) }
    return Array(ready.prefix(Int(count)))
  }
}
