/// A process's client sockets at one address.
final class SimulatedListener {
  var isAccepting = true
  /// An injected fault, which lasts until the replica gives up on the drain.
  var hasStuckDrain = false
  /// Changes whenever a drain in progress is canceled.
  private(set) var generation = 0
  private var requests: [(id: Int, onReset: () -> Void)] = []
  private var lastID = 0

  var isIdle: Bool { requests.isEmpty }

  /// Returns a function to call when the request has been answered.
  func track(onReset: @escaping () -> Void = {}) -> () -> Void {
    lastID += 1
    requests.append((lastID, onReset))
    return { [weak self, id = lastID] in self?.requests.removeAll { $0.id == id } }
  }

  func resume() { (isAccepting, hasStuckDrain, generation) = (true, false, generation + 1) }

  func reset() {
    resume()
    for request in requests { request.onReset() }
    requests = []
  }
}
