internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore
internal import RaftTypes

/// A `RequestContext` together with the server and output of an etcd call.
struct EtcdCallContext {
  let server: EtcdServer
  let request: RequestContext
  let output: any RPCResponseSink

  var node: any EtcdNodeDelegate { server.node }

  func submit(
    _ call: ClientRequest, minIndex: LogIndex? = nil, _ completion: @escaping (ClientReply) -> Void
  ) {
    request.submit(call, minIndex: minIndex, completion)
  }

  func write(
    _ operation: Command.Operation, byteLimit: Int? = nil,
    _ completion: @escaping (Result<(CommandResult, EtcdResponseHeader), GRPCStatus>) -> Void
  ) {
    let call: ClientRequest
    do throws(ClientError) { call = try request.services.encode(operation) } catch {
      return completion(.failure(GRPCStatus(error)))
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
      case .refused(let rejection): completion(.failure(GRPCStatus(rejection)))
      // Respond to a lease renewal without waiting for this node to apply its log entry, because
      // renewals are latency-sensitive and change no keys.
      case .renewed: completion(.success((result, header)))
      case _: afterApplying { completion(.success((result, header))) }
      }
    }
  }

  /// Runs `body` once this node has applied the write. As in etcd, a follower applies a write
  /// before responding, because the client may next send a watch or serializable read to the same
  /// follower. If the follower fails to catch up, `body` runs anyway, because the write has
  /// succeeded.
  func afterApplying(_ body: @escaping () -> Void) {
    guard node.header.index < request.header.index else { return body() }
    request.services.synchronize(timeout: request.timeout) { _ in
      if !request.isEnded { body() }
    }
  }

  /// Returns a read-only view of this node's store. Throws if the caller lacks permission to read
  /// `scope`.
  func view(reading scope: @autoclosure () -> AccessControlledView.ReadScope) throws(GRPCStatus)
    -> StoreView
  {
    do throws(StoreRejection) {
      return try node.view.open(for: request.caller, reading: scope())
    } catch {
      request.services.recordDenial(ClientError(error), of: "read", to: request.caller?.name)
      throw GRPCStatus(error)
    }
  }

  /// Waits until `bytes` of response memory are reserved, and then calls `body` with a view of the
  /// store. The view is opened after the wait, because an open view prevents compacted history from
  /// being freed.
  func reserve(
    _ bytes: Int, toRead scope: AccessControlledView.ReadScope,
    _ body: @escaping (Result<StoreView, GRPCStatus>) -> Void
  ) {
    reserve(bytes) { body(Result { () throws(GRPCStatus) in try view(reading: scope) }) }
  }

  /// Runs `work` on another thread, and then `completion` unless the call has ended.
  func offload<Value: Sendable>(
    _ work: @escaping @Sendable () -> Value, completion: @escaping (Value) -> Void
  ) {
    node.offload(work) { if !request.isEnded { completion($0) } }
  }

  /// Reserves memory for a large response (`bytes` plus two chunk buffers), and runs `body` once
  /// the reservation is granted.
  func reserve(_ bytes: Int, _ body: @escaping () -> Void) {
    output.reserve(bytes + 2 * Limits.chunkBytes, body)
  }

  /// Sends the call's final response and ends the call. A large response first waits for a memory
  /// reservation.
  func respond(_ message: ProtobufWriter) {
    guard message.size > Limits.smallResponseBytes, !message.splices.isEmpty else {
      return output.finish(.success(ChunkedProtobufEncoder.bytes(of: message)))
    }
    guard message.size <= Limits.responseBytes else {
      return output.end(.responseTooLarge(Limits.responseBytes))
    }
    reserve(0) {
      output.send(message, onSent: nil)
      output.end(.ok)
    }
  }

  /// - Parameter revision: Defaults to the revision in the reply's header.
  func header(of reply: ClientReply, at revision: Revision? = nil) -> EtcdResponseHeader {
    header(revision ?? reply.stamp.revision, max(reply.stamp.term, node.header.term))
  }

  /// A header with this node's current revision and term.
  var header: EtcdResponseHeader { header(node.header.revision, node.header.term) }

  /// Encodes a response that consists of this node's header followed by the fields written by
  /// `body`.
  func response(at revision: Revision? = nil, _ body: (inout ProtobufWriter) -> Void = { _ in })
    -> [UInt8]
  {
    var writer = ProtobufWriter()
    writer.write(header(revision ?? node.header.revision, node.header.term))
    body(&writer)
    return writer.bytes
  }

  private func header(_ revision: Revision, _ term: Term) -> EtcdResponseHeader {
    EtcdResponseHeader(
      cluster: server.cluster, member: node.header.node, revision: revision, term: term)
  }
}

extension ClientReply.Body {
  /// The gRPC error status to report when this reply is a failure or is not of the expected type.
  var status: GRPCStatus { GRPCStatus(failure) }
}
