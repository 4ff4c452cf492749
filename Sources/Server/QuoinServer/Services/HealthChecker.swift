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

/// Checks this node's own instance of a service, again and again. On the node's event loop.
///
/// A check that hangs has failed.
final class HealthChecker {
  private(set) var verdict: HealthVerdict

  private let check: HealthCheck
  private let programs: String?
  private let loop: any EventLoop
  private let changed: () -> Void
  /// Names the check under way, so that a late answer of an earlier one counts for nothing.
  private var run = 0
  private var isRunning = false
  private var channel: (any Channel)?
  private var program: Hook?
  private var next: Scheduled<Void>?
  private var isStopped = false

  /// - Parameters:
  ///   - programs: the directory of the programs that may be named.
  ///   - changed: hears of every new verdict.
  init(
    _ check: HealthCheck, programs: String?, on loop: any EventLoop, changed: @escaping () -> Void
  ) {
    self.check = check
    verdict = HealthVerdict(check)
    self.programs = programs
    self.loop = loop
    self.changed = changed
  }

  func start() {
    guard !isStopped else { return }
    run += 1
    isRunning = true
    let run = run
    later(check.timeout) {
      $0.ended(run, "no response within \(self.check.timeout.milliseconds) ms")
    }
    switch check.probe {
    case .tcp(let address, let port): connect("\(address)", port, asking: nil)
    case .http(let address, let port, let path), .https(let address, let port, let path):
      let host = address.family == .v6 ? "[\(address)]:\(port)" : "\(address):\(port)"
      connect(
        "\(address)", port,
        asking: "GET \(path) HTTP/1.1\r\nHost: \(host)\r\nConnection: close\r\n\r\n")
    case .program(let name): start(name)
    }
  }

  func stop() {
    isStopped = true
    next?.cancel()
    cleanUp()
  }

  private func later(_ span: TimeSpan, _ body: @escaping (HealthChecker) -> Void) {
    next?.cancel()
    next = loop.schedule(after: span) { [weak self] in if let self { body(self) } }
  }

  private func cleanUp() {
    isRunning = false
    channel?.close(promise: nil)
    channel = nil
    program?.kill()
    program = nil
  }

  /// - Parameter reason: why it failed; nil: it passed.
  private func ended(_ run: Int, _ reason: String?) {
    guard run == self.run, isRunning, !isStopped else { return }
    cleanUp()
    if verdict.note(reason) { changed() }
    later(check.interval) { $0.start() }
  }

  // MARK: Connections

  /// Trusts everybody: a service's certificate seldom names the loopback address.
  private static let encryption = Result {
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.certificateVerification = .none
    configuration.trustRoots = .certificates([])
    return try NIOSSLContext(configuration: configuration)
  }

  private func connect(_ host: String, _ port: UInt16, asking request: String?) {
    let run = run
    guard let address = try? SocketAddress(ipAddress: host, port: Int(port)) else {
      return ended(run, "\(host) is not an IP address")
    }
    let this = NIOLoopBound(self, eventLoop: loop)
    ClientBootstrap(group: loop)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          if case .https = this.value.check.probe {
            try channel.pipeline.syncOperations.addHandler(
              NIOSSLClientHandler(context: Self.encryption.get(), serverHostname: nil))
          }
          let reader = StatusReader { this.value.ended(run, $0) }
          if request != nil { try channel.pipeline.syncOperations.addHandler(reader) }
        }
      }
      .connect(to: address)
      .assumeIsolated()
      .whenComplete { result in
        switch result {
        case .failure(let error):
          self.ended(run, "cannot connect to \(host):\(port): \(Self.cause(of: error))")
        case .success(let channel):
          guard run == self.run, self.isRunning else { return channel.close(promise: nil) }
          self.channel = channel
          guard let request else { return self.ended(run, nil) }
          channel.writeAndFlush(ByteBuffer(string: request), promise: nil)
        }
      }
  }

  /// A connection error without the internals of NIO and BoringSSL.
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
  private final class StatusReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private var line: [UInt8] = []
    private let ended: (String?) -> Void

    init(ended: @escaping (String?) -> Void) { self.ended = ended }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      line += unwrapInboundIn(data).readableBytesView.prefix(16)
      // "HTTP/1.1 200"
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
      return ended(run, "cannot run \(name): addresses.programs is not set on this host")
    }
    do throws(SpawnError) {
      program = try Hook(["\(programs)/\(name)"], until: .distantFuture, on: loop) {
        [weak self, run] in self?.ended(run, $0 == .succeeded ? nil : "the program failed")
      }
    } catch {
      ended(run, error.description)
    }
  }
}
