internal import Certificates
internal import FoundationEssentials
internal import Glibc
internal import KeyValueClient
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import NIOSSL

/// The HTTP server that runs on each test host and is reached through the service addresses
/// (floating IPs). It responds with its host number.
///
/// Tests control the server through files in the host's directory: /health fails if the file `sick`
/// exists, and /primary succeeds only if the file `primary` exists. /session/NAME/VALUE stores a
/// value in the cluster, and /session/NAME reads it.
package struct TestBackendHTTPServer: Sendable {
  static let port: UInt16 = 8080
  static let securePort: UInt16 = 6443

  private let host: Int
  private let directory: String
  private let cluster: KeyValueClient

  package init(host: Int, directory: String) {
    (self.host, self.directory) = (host, directory)
    cluster = KeyValueClient(ClientConfiguration(endpoints: [TestNetworkTopology.node(host)]))
  }

  /// Serves HTTP and HTTPS until the process is killed.
  package func run() async throws {
    _ = try await listen(on: Self.securePort, try selfSigned())
    try await listen(on: Self.port, nil).closeFuture.get()
  }

  private func selfSigned() throws -> NIOSSLContext {
    let identity = try CertificateAuthority(at: Date()).issue(
      to: .node(UInt64(host), since: 0), hosts: [], at: Date(), validity: 86_400)
    let chain = try NIOSSLCertificate.fromPEMBytes(Array(try identity.chainText.utf8))
    let key = try NIOSSLPrivateKey(bytes: Array(identity.keyText.utf8), format: .pem)
    return try NIOSSLContext(
      configuration: .makeServerConfiguration(
        certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(key)))
  }

  private func listen(on port: UInt16, _ tls: NIOSSLContext?) async throws -> any Channel {
    try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let pipeline = channel.pipeline.syncOperations
          if let tls { try pipeline.addHandler(NIOSSLServerHandler(context: tls)) }
          try pipeline.configureHTTPServerPipeline()
          try pipeline.addHandler(RequestHandler(service: self))
        }
      }.bind(host: "0.0.0.0", port: Int(port)).get()
  }

  /// Returns the response body, or nil to respond with status 503.
  private func respond(to path: String) async -> String? {
    let parts = path.split(separator: "/").map(String.init)
    switch parts.first {
    case "health": return access(directory + "/sick", F_OK) == 0 ? nil : "\(host)"
    case "primary": return access(directory + "/primary", F_OK) == 0 ? "\(host)" : nil
    case "session" where parts.count == 2: return try? await cluster.text("sessions/" + parts[1])
    case "session" where parts.count == 3:
      return (try? await cluster.write("sessions/" + parts[1], parts[2])).map { parts[2] }
    default: return "\(host)"
    }
  }

  private final class RequestHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    private let service: TestBackendHTTPServer

    init(service: TestBackendHTTPServer) { self.service = service }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      guard case .head(let request) = unwrapInboundIn(data) else { return }
      Task { [service, channel = context.channel] in
        let body = await service.respond(to: request.uri)
        let head = HTTPResponseHead(
          version: .http1_1, status: body == nil ? .serviceUnavailable : .ok,
          headers: ["Content-Length": "\(body?.utf8.count ?? 0)"])
        channel.write(HTTPServerResponsePart.head(head), promise: nil)
        channel.write(
          HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(string: body ?? ""))), promise: nil)
        channel.writeAndFlush(HTTPServerResponsePart.end(nil), promise: nil)
      }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      context.close(promise: nil)
    }
  }
}
