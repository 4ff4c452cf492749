package import ClientProtocol

/// The completion handler of an asynchronous operation. It is not called if the client's request
/// ends first.
package typealias Completion<Value> = (Result<Value, ClientError>) -> Void

extension RequestContext {
  /// Validates and applies a write. A rejection by the state machine is a failure.
  package func write(
    _ operation: Command.Operation, _ options: WriteOptions = WriteOptions(),
    _ completion: @escaping Completion<CommandResult>
  ) {
    do throws(ClientError) {
      submit(try services.encode(operation, options)) { reply in
        completion(Result { () throws(ClientError) in try reply.body.result() })
      }
    } catch {
      completion(.failure(error))
    }
  }

  /// Submits one call of a multi-step request and passes its response to `next`. If the call fails
  /// or `next` throws, the error is passed to `completion`.
  func submitStep<Value>(
    _ request: ClientRequest, _ completion: @escaping Completion<Value>,
    next: @escaping (ClientReply.Body) throws(ClientError) -> Void
  ) {
    submit(request) { reply in
      if case .failed(let error) = reply.body { return completion(.failure(error)) }
      do throws(ClientError) { try next(reply.body) } catch { completion(.failure(error)) }
    }
  }
}

// The responding leader may run a different version, so the response type is always checked.
extension ClientReply.Body {
  /// Returns the result of an applied write. Throws for a rejection or any other reply.
  package func result() throws(ClientError) -> CommandResult {
    guard case .written(let result) = self else { throw failure }
    if case .refused(let rejection) = result.outcome { throw ClientError(rejection) }
    return result
  }

  /// Returns the result of a range read. Throws for any other reply.
  package func page() throws(ClientError) -> RangeResult {
    guard case .range(let page) = self else { throw failure }
    return page
  }

  /// The error to report if this is not the response that was expected.
  package var failure: ClientError {
    if case .failed(let error) = self { error } else { .unexpectedReply }
  }
}

extension ClientError {
  package static let unexpectedReply = ClientError(
    .internalError, "unexpected response from another node; check that all run the same version",
    outcome: .unknown, retryable: false)

  static let deadlineExceeded = ClientError(
    .timeout, "the request timed out; retry it, or allow more time", outcome: .notApplied,
    retryable: true)

  /// Whether the error is caused by a leader change or by lost contact with the cluster, so that
  /// retrying on this node may succeed.
  var isOutage: Bool {
    [.notLeader, .noQuorum, .timeout, .connectionLost, .starting, .stopping, .transferring]
      .contains(code) && self != .notMember && self != .usersNotLoaded && !isSuperseded
  }

  var isDenial: Bool { code == .unauthenticated || code == .permissionDenied }
}
