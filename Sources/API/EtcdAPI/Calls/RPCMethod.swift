internal import BinaryCodec
internal import ClientServices

/// An etcd RPC method, callable over gRPC and through the JSON gateway.
struct RPCMethod: Sendable {
  /// The streaming type of an RPC. The raw value is its label in metrics.
  enum StreamingKind: String {
    case unary
    case serverStream = "server_stream"
    case bidirectional = "bidi_stream"
  }

  /// The gRPC request path, in the form `/package.Service/Method`.
  let path: String
  /// The method's paths under `/v3`. Empty if the JSON gateway does not expose it.
  let gatewayPaths: [String]
  let request: ProtobufMessageSchema
  let response: ProtobufMessageSchema
  let access: RequiredRole
  let kind: StreamingKind
  /// Whether a call may last as long as the client stays connected.
  let isLongLived: Bool
  let makeHandler: @Sendable (EtcdCallContext, any RPCResponseSink) -> any RPCMessageHandler

  /// Whether the method reads the node's state directly instead of submitting a read request to the
  /// replica. Such a method must wait explicitly until a restarted node has caught up.
  private(set) var readsStateDirectly = false

  func readingStateDirectly() -> RPCMethod {
    var method = self
    method.readsStateDirectly = true
    return method
  }

  /// Whether a call may use a budget's reserve even if its user is over its fair share.
  var isUrgent: Bool { access == .root || (kind != .unary && path.hasSuffix("/LeaseKeepAlive")) }

  var isUnary: Bool { kind == .unary }

  /// Creates a unary method.
  /// - Parameter blocks: Whether the response depends on other clients, and so may take arbitrarily
  ///   long.
  init(
    _ path: String, at gatewayPaths: String..., request: ProtobufMessageSchema = .empty,
    response: ProtobufMessageSchema = .headerOnly, for access: RequiredRole = .user,
    blocks: Bool = false,
    unary:
      @escaping @Sendable (EtcdCallContext, Bytes, @escaping UnaryCall.ResponseHandler)
      throws(GRPCStatus) -> Void
  ) {
    (self.path, self.gatewayPaths, self.request, self.response) = (
      path, gatewayPaths, request, response
    )
    (self.access, kind, isLongLived) = (access, .unary, blocks)
    makeHandler = { context, output in
      UnaryCall(output) { message throws(GRPCStatus) in try unary(context, message, output.finish) }
    }
  }

  /// Creates a server-streaming method, which sends its responses to the context's output.
  init(
    _ path: String, at gatewayPaths: String..., request: ProtobufMessageSchema = .empty,
    response: ProtobufMessageSchema = .headerOnly, for access: RequiredRole = .user,
    blocks: Bool = false,
    serverStream: @escaping @Sendable (EtcdCallContext, Bytes) throws(GRPCStatus) -> Void
  ) {
    (self.path, self.gatewayPaths, self.request, self.response) = (
      path, gatewayPaths, request, response
    )
    (self.access, kind, isLongLived) = (access, .serverStream, blocks)
    makeHandler = { context, output in
      UnaryCall(output) { message throws(GRPCStatus) in try serverStream(context, message) }
    }
  }

  init(
    _ path: String, at gatewayPaths: String..., request: ProtobufMessageSchema,
    response: ProtobufMessageSchema,
    stream: @escaping @Sendable (EtcdCallContext, any RPCResponseSink) -> any RPCMessageHandler
  ) {
    (self.path, self.gatewayPaths, self.request, self.response) = (
      path, gatewayPaths, request, response
    )
    (access, kind, isLongLived) = (.user, .bidirectional, true)
    makeHandler = stream
  }
}
