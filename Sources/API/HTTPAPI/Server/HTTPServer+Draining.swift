package import NIOCore

extension HTTPServer {
  /// The connections that a drain covers.
  package enum DrainScope: Sendable {
    case virtualAddress
    case all
  }

  package func endKeepAlive(_ scope: DrainScope) -> EventLoopFuture<Void> {
    loop.makeSucceededVoidFuture()
  }

  package func drain(_ scope: DrainScope) -> EventLoopFuture<Void> {
    loop.makeSucceededVoidFuture()
  }

  package func resumeVirtualAddress() -> EventLoopFuture<Void> { loop.makeSucceededVoidFuture() }
}
