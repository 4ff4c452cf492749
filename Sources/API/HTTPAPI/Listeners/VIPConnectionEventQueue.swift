internal import LoopEnvironment
package import NIOCore
internal import Synchronization

/// Carries connection events from any thread to a `VIPConnectionObserver`, in order and in batches.
final class VIPConnectionEventQueue: Sendable {
  typealias Endpoints = (local: SocketAddress, remote: SocketAddress)

  private struct State {
    var events = CircularBuffer<(Endpoints, isOpen: Bool)>()
    var isObserved = false
  }

  private struct WeakObserver { weak var observer: (any VIPConnectionObserver)? }

  private let state = Mutex(State())
  private let target: NIOLoopBoundBox<WeakObserver?>

  init(on loop: any EventLoop) { target = .makeEmptyBox(eventLoop: loop) }

  /// Confined to the event loop.
  var observer: (any VIPConnectionObserver)? {
    get { target.value?.observer }
    set {
      target.value = WeakObserver(observer: newValue)
      let isObserved = newValue != nil
      state.withLock { $0.isObserved = isObserved }
    }
  }

  /// Returns the endpoints to pass to `closed`, or nil if the connection is not reported.
  func opened(_ channel: any Channel) -> Endpoints? {
    guard state.withLock({ $0.isObserved && $0.events.count < Limits.queuedFlowEvents }),
      let local = channel.localAddress, let remote = channel.remoteAddress
    else { return nil }
    append((local, remote), isOpen: true)
    return (local, remote)
  }

  func closed(_ endpoints: Endpoints) { append(endpoints, isOpen: false) }

  /// Delivers one last batch. The event loop may shut down afterward.
  func stop() {
    deliver()
    observer = nil
  }

  private func append(_ endpoints: Endpoints, isOpen: Bool) {
    let isFirst = state.withLock { state in
      guard state.isObserved else { return false }
      state.events.append((endpoints, isOpen))
      return state.events.count == 1
    }
    if isFirst { scheduleDelivery() }
  }

  private func scheduleDelivery() {
    let loop = target.eventLoop
    loop.execute { loop.scheduleAfterPoll(in: Limits.flowEventInterval) { self.deliver() } }
  }

  private func deliver() {
    let (batch, hasMore) = state.withLock { state in
      let batch = Array(state.events.prefix(Limits.flowEventBatch))
      state.events.removeFirst(batch.count)
      return (batch, !state.events.isEmpty)
    }
    let observer = observer
    for ((local, remote), isOpen) in batch {
      if isOpen {
        observer?.opened(local: local, remote: remote)
      } else {
        observer?.closed(local: local, remote: remote)
      }
    }
    if hasMore { scheduleDelivery() }
  }
}

/// Observes client connections to the virtual IP, so that the node that takes over the address can
/// prompt those clients to reconnect. Called in batches on the event loop of `ClientListeners`.
package protocol VIPConnectionObserver: AnyObject {
  /// Called when a client has connected. A call to `closed` with the same addresses follows when it
  /// disconnects.
  func opened(local: SocketAddress, remote: SocketAddress)
  func closed(local: SocketAddress, remote: SocketAddress)
}
