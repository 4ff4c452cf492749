internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore
internal import RaftTypes

/// A `RequestContext` together with the server and output of an etcd call.
struct EtcdCallContext {
  let server: EtcdServer
  let request: RequestContext
  let output: ActiveRPC

  var account: ClientAccount { output.account }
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
      case _ where hasAppliedLastReply: completion(.success((result, header)))
      case _: afterApplying { completion(.success((result, header))) }
      }
    }
  }

  private var hasAppliedLastReply: Bool { node.header.index >= request.header.index }

  /// Runs `body` once this node has applied the write. As in etcd, a follower applies a write
  /// before responding, because the client may next send a watch or serializable read to the same
  /// follower. If the follower fails to catch up, `body` runs anyway, because the write has
  /// succeeded.
  func afterApplying(_ body: @escaping () -> Void) {
    guard !hasAppliedLastReply else { return body() }
    request.services.synchronize(timeout: request.timeout) { _ in
      if !request.isEnded { body() }
    }
  }

  /// Runs one of `node`'s fetch methods, and then `body` unless the call has ended. A failure ends
  /// the call.
  func fetch<Value>(
    _ method: (@escaping Completion<Value>) -> Void, _ body: @escaping (Value) -> Void
  ) {
    method { result in
      guard !request.isEnded else { return }
      switch result {
      case .success(let value): body(value)
      case .failure(let error): output.end(GRPCStatus(error))
      }
    }
  }

  /// Calls `body` with a current view of this node's store, unless the call has ended.
  func view(
    reading scope: AccessControlledView.ReadScope,
    _ body: @escaping (Result<StoreView, GRPCStatus>) -> Void
  ) {
    node.fetchView { result in
      guard !request.isEnded else { return }
      body(result.mapError { GRPCStatus($0) }.flatMap { open($0, reading: scope) })
    }
  }

  /// Fails if the caller lacks permission to read `scope`.
  func open(_ view: AccessControlledView, reading scope: AccessControlledView.ReadScope)
    -> Result<StoreView, GRPCStatus>
  {
    do throws(StoreRejection) {
      return .success(try view.open(for: request.caller, reading: scope))
    } catch {
      request.services.recordDenial(
        ClientError(error), of: "read", to: request.caller?.name, from: request.address)
      return .failure(GRPCStatus(error))
    }
  }

  /// Waits until `bytes` of response memory are reserved, and then calls `body` with a view of the
  /// store: `current` if there was no wait, and otherwise a new one. A view held during the wait
  /// would prevent compacted history from being freed.
  func reserve(
    _ bytes: Int, toRead scope: AccessControlledView.ReadScope, current: StoreView? = nil,
    _ body: @escaping (Result<StoreView, GRPCStatus>) -> Void
  ) {
    var reusable = current
    reserve(bytes) {
      if let reusable { body(.success(reusable)) } else { view(reading: scope, body) }
    }
    reusable = nil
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
    var header = header
    header.revision = revision ?? reply.header.revision
    header.term = max(header.term, reply.header.term)
    return header
  }

  /// A header with this node's revision and term, which are current only after a reply or fetch.
  var header: EtcdResponseHeader {
    let local = node.header
    return EtcdResponseHeader(
      cluster: server.cluster, member: local.node, revision: local.revision, term: local.term,
      leader: node.leader)
  }

  /// Encodes a response that consists of this node's header followed by the fields written by
  /// `body`.
  func response(at revision: Revision? = nil, _ body: (inout ProtobufWriter) -> Void = { _ in })
    -> [UInt8]
  {
    var writer = ProtobufWriter()
    var header = header
    if let revision { header.revision = revision }
    writer.write(header)
    body(&writer)
    return writer.bytes
  }
}

extension ClientReply.Body {
  /// The gRPC error status to report when this reply is a failure or is not of the expected type.
  var status: GRPCStatus { GRPCStatus(failure) }
}
