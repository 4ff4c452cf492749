internal import NIOConcurrencyHelpers
package import NIOCore
package import ProcessSupport

extension ExternalPath {
  /// Runs a check of the path off the event loop.
  /// - Parameter completion: Called later on `loop`, with the result of `findProblem` or with the
  ///   description of a timeout.
  package func check(
    on loop: any EventLoop, _ findProblem: @escaping @Sendable () -> String?,
    completion: @escaping (String?) -> Void
  ) {
    let result = loop.makePromise(of: String?.self)
    // The loop may be gone by the time that a hung call returns. It fails its timers first.
    let pending = NIOLockedValueBox(Optional(result))
    let timer = loop.scheduleTask(in: .seconds(isHung ? 0 : Int64(Self.timeoutSeconds))) {}
    timer.futureResult.whenComplete { _ in
      pending.withLockedValue { $0.take() }?.succeed(timeout.description)
    }
    result.futureResult.assumeIsolated().whenSuccess { problem in
      timer.cancel()
      completion(problem)
    }
    guard !isHung else { return }
    submit {
      let problem = findProblem()
      pending.withLockedValue { $0.take()?.succeed(problem) }
    }
  }
}
