import ChildProcesses
import ClientProtocol
import Determinism
import Glibc
import NIOCore
import NIOPosix
import NIOSSL
import NetworkTypes
import NodeRuntime
import VirtualIP

/// Periodically checks this node's instance of a service. A check that times out fails. Confined to
/// the node's event loop.
final class HealthChecker {
  private(set) var tracker: HealthCheckTracker

  private let check: HealthCheck
  private let programs: String?
  private let loop: any EventLoop
  private let changed: () -> Void
  /// Identifies the current check, so that late results of earlier ones are ignored.
  private var run = 0
  private var isRunning = false
  private var channel: (any Channel)?
  private var program: HookProcess?
  private var next: Scheduled<Void>?
  private var isStopped = false

  /// - Parameters:
  ///   - programs: the directory of the allowed check programs.
  ///   - changed: called whenever the health changes.
  init(
    _ check: HealthCheck, programs: String?, on loop: any EventLoop, changed: @escaping () -> Void
  ) {
    self.check = check
    tracker = HealthCheckTracker(check)
    self.programs = programs
    self.loop = loop
    self.changed = changed
  }

  func start() {
    guard !isStopped else { return }
    run += 1
    isRunning = true
    let run = run
    schedule(check.timeout) {
      $0.finish(run, "no response within \(self.check.timeout.milliseconds) ms")
    }
    switch check.probe {
    case .tcp(let address, let port): connect("\(address)", port, sending: nil)
    case .http(let address, let port, let path), .https(let address, let port, let path):
      let host = address.family == .v6 ? "[\(address)]:\(port)" : "\(address):\(port)"
      connect(
        "\(address)", port,
        sending: "GET \(path) HTTP/1.1\r\nHost: \(host)\r\nConnection: close\r\n\r\n")
    case .program(let name): start(name)
    }
  }

  func stop() {
    isStopped = true
    next?.cancel()
    cleanUp()
  }

  private func schedule(_ delay: TimeSpan, _ body: @escaping (HealthChecker) -> Void) {
    next?.cancel()
    next = loop.schedule(after: delay) { [weak self] in if let self { body(self) } }
  }

  private func cleanUp() {
    isRunning = false
    channel?.close(promise: nil)
    channel = nil
    program?.kill()
    program = nil
  }

  /// - Parameter reason: why the check failed, or nil if it passed.
  private func finish(_ run: Int, _ reason: String?) {
    guard run == self.run, isRunning, !isStopped else { return }
    cleanUp()
    if tracker.record(reason) { changed() }
    schedule(check.interval) { $0.start() }
  }

  // MARK: Connections

  /// The TLS context for HTTPS checks. Certificate verification is disabled, because a service's
  /// certificate seldom covers the loopback address.
  private static let encryption = Result {
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.certificateVerification = .none
    configuration.trustRoots = .certificates([])
    return try NIOSSLContext(configuration: configuration)
  }

  private func connect(_ host: String, _ port: UInt16, sending request: String?) {
    let run = run
    guard let address = try? SocketAddress(ipAddress: host, port: Int(port)) else {
      return finish(run, "\(host) is not an IP address")
    }
    let this = NIOLoopBound(self, eventLoop: loop)
    ClientBootstrap(group: loop)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          if case .https = this.value.check.probe {
            try channel.pipeline.syncOperations.addHandler(
              NIOSSLClientHandler(context: Self.encryption.get(), serverHostname: nil))
          }
          let reader = HTTPStatusReader { this.value.finish(run, $0) }
          if request != nil { try channel.pipeline.syncOperations.addHandler(reader) }
        }
      }
      .connect(to: address)
      .assumeIsolated()
      .whenComplete { result in
        switch result {
        case .failure(let error):
          self.finish(run, "cannot connect to \(host):\(port): \(Self.cause(of: error))")
        case .success(let channel):
          guard run == self.run, self.isRunning else { return channel.close(promise: nil) }
          self.channel = channel
          guard let request else { return self.finish(run, nil) }
          channel.writeAndFlush(ByteBuffer(string: request), promise: nil)
        }
      }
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
      ended("the connection broke: \(HealthChecker.cause(of: error))")
      context.close(promise: nil)
    }
  }

  // MARK: Programs

  private func start(_ name: String) {
    guard let programs else {
      return finish(run, "cannot run \(name): addresses.programs is not set on this host")
    }
    do throws(SpawnError) {
      program = try HookProcess(["\(programs)/\(name)"], until: .distantFuture, on: loop) {
        [weak self, run] in self?.finish(run, $0 == .succeeded ? nil : "the program failed")
      }
    } catch {
      finish(run, error.description)
    }
  }
}
