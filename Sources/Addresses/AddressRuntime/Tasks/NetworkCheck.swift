internal import ClientProtocol
internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import NIOSSL
internal import NetworkTypes

/// One run of a TCP, HTTP or HTTPS health check. Confined to the node's event loop.
final class NetworkCheck {
  private var completion: ((String?) -> Void)?
  private var channel: (any Channel)?
  private let host: String?
  private let source: IPAddress?
  private let ports: [Int]
  private var portAttempts = 0

  /// - Parameters:
  ///   - host: the Host header and TLS server name, if not the address.
  ///   - source: the local address, if not the kernel's choice.
  ///   - ports: the ports to try with `source`, if not any.
  ///   - completion: called once, with the reason for a failure or nil, unless canceled.
  init(
    host: String? = nil, source: IPAddress? = nil, ports: [Int] = [],
    completion: @escaping (String?) -> Void
  ) {
    (self.host, self.source, self.ports, self.completion) = (host, source, ports, completion)
  }

  func start(_ probe: HealthCheck.Probe, on loop: any EventLoop) {
    switch probe {
    case .tcp(let address, let port): connect(address, port, path: nil, isTLS: false, on: loop)
    case .http(let address, let port, let path):
      connect(address, port, path: path, isTLS: false, on: loop)
    case .https(let address, let port, let path):
      connect(address, port, path: path, isTLS: true, on: loop)
    case .program, .process: preconditionFailure("NetworkCheck: \(probe) needs no network")
    }
  }

  func cancel() {
    completion = nil
    channel.take()?.close(promise: nil)
  }

  private func finish(_ failure: String?) {
    let completion = completion
    cancel()
    completion?(failure)
  }

  /// The TLS context for HTTPS checks. Certificate verification is disabled, because a service's
  /// certificate seldom covers the address that is checked.
  private static let encryption = Result {
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.certificateVerification = .none
    configuration.trustRoots = .certificates([])
    return try NIOSSLContext(configuration: configuration)
  }

  private func connect(
    _ address: IPAddress, _ port: UInt16, path: String?, isTLS: Bool, on loop: any EventLoop
  ) {
    let endpoint = HostPort(host: "\(address)", port: port)
    guard let target = try? SocketAddress(ipAddress: endpoint.host, port: Int(port)) else {
      return finish("\(address) is not an IP address")
    }
    let this = NIOLoopBound(self, eventLoop: loop)
    var bootstrap = ClientBootstrap(group: loop)
    // A TCP check holds back the handshake's last ACK, and sends a reset in its place. The server
    // then never sees a connection: MariaDB would count it as an error, and block its source.
    if path == nil {
      bootstrap = bootstrap.channelOption(.tcpOption(.init(rawValue: TCP_QUICKACK)), value: 0)
    }
    if let source {
      let port = ports.isEmpty ? .random(in: Limits.checkPorts) : ports[portAttempts % ports.count]
      do {
        bootstrap = bootstrap.bind(to: try SocketAddress(ipAddress: "\(source)", port: port))
      } catch {
        return finish("\(source) is not an IP address")
      }
      // Earlier checks leave their ports in TIME_WAIT.
      bootstrap = bootstrap.channelOption(.socketOption(.so_reuseaddr), value: 1)
      portAttempts += 1
    }
    bootstrap
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          // Kept from the start, so that a timeout also ends an unanswered connection attempt.
          this.value.channel = channel
          let pipeline = channel.pipeline.syncOperations
          if isTLS {
            try pipeline.addHandler(
              NIOSSLClientHandler(
                context: Self.encryption.get(), serverHostname: this.value.serverName))
          }
          if path != nil {
            try pipeline.addHandler(HTTPStatusReader(ended: this.value.finish))
          } else {
            _ = (channel as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0))
          }
        }
      }
      .connect(to: target)
      .assumeIsolated()
      .whenComplete { result in
        switch result {
        case .failure(let error) where self.needsOtherPort(after: error):
          self.connect(address, port, path: path, isTLS: isTLS, on: loop)
        case .failure(let error):
          self.finish("cannot connect to \(endpoint): \(Self.cause(of: error))")
        case .success(let channel):
          guard let path, self.completion != nil else { return self.finish(nil) }
          let host = self.host ?? "\(endpoint)"
          let request = "GET \(path) HTTP/1.1\r\nHost: \(host)\r\nConnection: close\r\n\r\n"
          channel.writeAndFlush(ByteBuffer(string: request), promise: nil)
        }
      }
  }

  /// A TLS server name has no port, and is never an IP address (RFC 6066 §3).
  private var serverName: String? {
    guard let name = host?.prefix(while: { $0 != ":" }), !name.hasPrefix("[") else { return nil }
    return IPAddress(String(name)) == nil ? String(name) : nil
  }

  private func needsOtherPort(after error: any Error) -> Bool {
    source != nil && completion != nil && portAttempts < Limits.checkPortAttempts
      && [EADDRINUSE, EADDRNOTAVAIL].contains((error as? IOError)?.errnoCode)
  }

  /// Describes a connection error, omitting the internal details of NIO and BoringSSL.
  private static func cause(of error: any Error) -> String {
    switch error {
    case let error as IOError: String(cString: strerror(error.errnoCode))
    case ChannelError.connectTimeout: "connection timed out"
    case is ChannelError, NIOSSLError.uncleanShutdown: "connection closed by the service"
    case is NIOSSLError, is BoringSSLError:
      "TLS error; if the service uses plain HTTP, use an http:// check"
    default: "\(error)"
    }
  }

  /// Reads the status line of an HTTP reply (RFC 9112 §4).
  private final class HTTPStatusReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private var line: [UInt8] = []
    private let ended: (String?) -> Void

    init(ended: @escaping (String?) -> Void) { self.ended = ended }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      line += unwrapInboundIn(data).readableBytesView.prefix(16)
      // Wait for the first 12 bytes, which contain the version and status code, as in "HTTP/1.1
      // 200".
      guard line.count >= 12 else { return }
      let text = String(decoding: line.prefix(12), as: UTF8.self)
      guard text.hasPrefix("HTTP/1."), let status = Int(text.suffix(3)) else {
        return ended("the response is not HTTP")
      }
      ended((200..<400).contains(status) ? nil : "returned HTTP status \(status)")
    }

    func channelInactive(context: ChannelHandlerContext) {
      ended("the connection closed before a response was received")
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      ended("the connection broke: \(NetworkCheck.cause(of: error))")
      context.close(promise: nil)
    }
  }
}
