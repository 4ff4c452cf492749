internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore
internal import RaftTypes

/// A request's context, with what etcd's responses need beyond it.
struct CallContext {
  let server: EtcdServer
  let request: RequestContext
  let output: any CallOutput

  var node: any EtcdPort { server.node }

  func submit(
    _ call: ClientRequest, minIndex: LogIndex? = nil, _ completion: @escaping (ClientReply) -> Void
  ) {
    request.submit(call, minIndex: minIndex, completion)
  }

  /// Applies a write.
  func write(
    _ operation: Command.Operation, byteLimit: Int? = nil,
    _ completion: @escaping (Result<(CommandResult, Header), Status>) -> Void
  ) {
    let call: ClientRequest
    do throws(ClientError) { call = try request.services.encode(operation) } catch {
      return completion(.failure(Status(error)))
    }
    if case .write(let bytes) = call, bytes.count > byteLimit ?? server.settings.requestBytes {
      return completion(.failure(.tooLarge))
    }
    submit(call) { reply in
      guard case .written(let result) = reply.body else {
        return completion(.failure(reply.body.status))
      }
      let header = header(of: reply, at: result.revision)
      switch result.outcome {
      case .refused(let refusal): completion(.failure(Status(refusal)))
      // A renewal changes nothing that could be read here, and is urgent.
      case .renewed: completion(.success((result, header)))
      case _: afterApplying { completion(.success((result, header))) }
      }
    }
  }

  /// As in etcd, a follower responds once it has applied the write too: clients go on with a watch
  /// or a serializable read there. The write stands even if the follower cannot catch up.
  func afterApplying(_ body: @escaping () -> Void) {
    guard node.stamp.index < request.stamp.index else { return body() }
    request.services.synchronize(timeout: request.timeout) { _ in
      if !request.isEnded { body() }
    }
  }

  /// The node's current state, if that state allows the caller to read `scope`.
  func view(reading scope: @autoclosure () -> ProtectedView.Scope) throws(Status) -> StoreView {
    do throws(StoreRefusal) {
      return try node.view.open(for: request.caller, reading: scope())
    } catch {
      request.services.recordDenial(ClientError(error), of: "read", to: request.caller?.name)
      throw Status(error)
    }
  }

  /// Calls `body` with a view once there is memory for a large response. The view is taken after
  /// the wait, because one that waited would keep compacted history from being freed.
  func reserve(
    _ bytes: Int, toRead scope: ProtectedView.Scope,
    _ body: @escaping (Result<StoreView, Status>) -> Void
  ) {
    reserve(bytes) { body(Result { () throws(Status) in try view(reading: scope) }) }
  }

  /// Runs `work` on another thread, and then `completion` unless the call has ended.
  func offload<Value: Sendable>(
    _ work: @escaping @Sendable () -> Value, completion: @escaping (Value) -> Void
  ) {
    node.offload(work) { if !request.isEnded { completion($0) } }
  }

  /// Runs `body` once there is memory for a large response that holds `bytes` beside its chunks.
  func reserve(_ bytes: Int, _ body: @escaping () -> Void) {
    output.reserve(bytes + 2 * Limits.chunkBytes, body)
  }

  /// Sends the only response, which may have splices, and ends the call.
  func respond(_ message: FieldWriter) {
    guard message.size > Limits.smallResponseBytes, !message.splices.isEmpty else {
      return output.finish(.success(MessageEncoder.bytes(of: message)))
    }
    guard message.size <= Limits.responseBytes else {
      return output.end(.responseTooLarge(Limits.responseBytes))
    }
    reserve(0) {
      output.send(message, taken: nil)
      output.end(.ok)
    }
  }

  /// - Parameter revision: nil: the node's.
  func header(of reply: ClientReply, at revision: Revision? = nil) -> Header {
    header(revision ?? reply.stamp.revision, max(reply.stamp.term, node.stamp.term))
  }

  /// The node's own.
  var header: Header { header(node.stamp.revision, node.stamp.term) }

  /// A response with this node's header and what `body` writes.
  func response(at revision: Revision? = nil, _ body: (inout FieldWriter) -> Void = { _ in })
    -> [UInt8]
  {
    var writer = FieldWriter()
    writer.write(header(revision ?? node.stamp.revision, node.stamp.term))
    body(&writer)
    return writer.bytes
  }

  private func header(_ revision: Revision, _ term: Term) -> Header {
    Header(cluster: server.cluster, member: node.stamp.node, revision: revision, term: term)
  }
}

extension ClientReply.Body {
  /// The status to report if this is not the response that was expected.
  var status: Status { Status(failure) }
}
