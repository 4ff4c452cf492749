import AddressHosting
import Determinism
import HTTPAPI
import NIOCore

/// Runs the steps of a drain on the VIP's connections. A cancelled step never reports completion,
/// which could be mistaken for that of a later drain.
final class VIPConnectionDrainer {
  private let listeners: ClientListeners
  private var generation = 0

  /// The maximum time that a release waits for busy I/O threads to reset their connections. The
  /// wait also delays the next leader's takeover.
  private static let resetTimeout = TimeSpan.milliseconds(100)

  init(_ listeners: ClientListeners) { self.listeners = listeners }

  func run(_ step: VIPDrainStep, completion: @escaping () -> Void) {
    let started = generation
    let done =
      switch step {
      case .endKeepAlive: listeners.endKeepAlive(.virtualAddress)
      case .finishConnections: listeners.drain(.virtualAddress)
      }
    done.assumeIsolated().whenComplete { _ in if self.generation == started { completion() } }
  }

  /// Runs both drain steps in a row. Only for modes without vipguard, which must act between them.
  func runAllSteps(completion: @escaping () -> Void) {
    run(.endKeepAlive) { self.run(.finishConnections, completion: completion) }
  }

  /// Call this before resetting or closing the connections, which ends the running step early.
  func cancel() { generation += 1 }

  /// Resets the VIP's connections, and completes when the address may be removed. A TCP reset
  /// cannot be sent after the removal, and without one an idle client would not notice the move.
  ///
  /// The wait leaves three quarters of the remaining lease for the removal.
  func reset(leaseLeft: TimeSpan) -> EventLoopFuture<Void> {
    cancel()
    let timeout = min(Self.resetTimeout.nanoseconds, leaseLeft.nanoseconds / 4)
    return listeners.resetVirtualAddress(within: .nanoseconds(Int64(timeout)))
  }

  /// - Parameter onFailure: called if a listener that the drain has closed cannot be bound again.
  func resume(onFailure: @escaping (any Error) -> Void = { _ in }) {
    cancel()
    let started = generation
    listeners.resumeVirtualAddress().assumeIsolated().whenFailure {
      if self.generation == started { onFailure($0) }
    }
  }
}
