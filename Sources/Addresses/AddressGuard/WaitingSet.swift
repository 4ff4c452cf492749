import CProcess
import Glibc

/// The descriptors that the guard waits for (epoll(7)): those that are silent cost nothing.
final class WaitingSet {
  private let descriptor: Int32
  private var ready = [Int32](repeating: -1, count: Limits.readyOfTurn)

  init() throws(SystemFault) {
    let made = process_waiting_set()
    guard made >= 0 else { throw SystemFault("epoll_create", code: -made) }
    descriptor = made
  }

  deinit { close(descriptor) }

  func add(_ other: Int32) throws(SystemFault) {
    let code = process_waiting_add(descriptor, other)
    guard code == 0 else { throw SystemFault("epoll_ctl", code: code) }
  }

  /// Before it is closed: its number may be another's afterwards.
  func remove(_ other: Int32) { process_waiting_remove(descriptor, other) }

  /// Those that can be read, or have ended; none when the time is over, which -1 never is.
  func next(within milliseconds: Int32) throws(SystemFault) -> [Int32] {
    let room = Int32(ready.count)
    var count = process_waiting_next(descriptor, &ready, room, milliseconds)
    // A process that was frozen is interrupted, and must see what has come meanwhile.
    while count == -EINTR { count = process_waiting_next(descriptor, &ready, room, 0) }
    guard count >= 0 else { throw SystemFault("epoll_wait", code: -count) }
    return Array(ready.prefix(Int(count)))
  }
}
