import AddressHosting
import HTTPAPI
import NIOCore

/// Runs the steps of a drain on the VIP's connections. A cancelled step never reports completion,
/// which could be mistaken for that of a later drain.
final class VIPConnectionDrainer {
  private let server: HTTPServer
  private var generation = 0

  init(_ server: HTTPServer) { self.server = server }

  func run(_ step: VIPDrainStep, completion: @escaping () -> Void) {
    let started = generation
    let done =
      switch step {
      case .endKeepAlive: server.endKeepAlive(.virtualAddress)
      case .finishConnections: server.drain(.virtualAddress)
      }
    done.assumeIsolated().whenComplete { _ in if self.generation == started { completion() } }
  }

  /// For the modes without a vipguard, which has work between the steps.
  func runAllSteps(completion: @escaping () -> Void) {
    run(.endKeepAlive) { self.run(.finishConnections, completion: completion) }
  }

  /// Call this before resetting or closing the connections, which ends the running step early.
  func cancel() { generation += 1 }

  /// - Parameter onFailure: called if a listener that the drain has closed cannot be bound again.
  func resume(onFailure: @escaping (any Error) -> Void = { _ in }) {
    cancel()
    let started = generation
    server.resumeVirtualAddress().assumeIsolated().whenFailure {
      if self.generation == started { onFailure($0) }
    }
  }
}
