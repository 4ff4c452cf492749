import ClusterHarness
import Glibc
import GuardProtocol
import Testing

/// A vipguard process whose standard error is a full pipe that is never read.
final class BlockedStderrGuard {
  /// The path of the vipguard executable, or nil if it is missing or the tests do not run as root.
  static let program: String? = {
    guard geteuid() == 0, let own = ExecutablePaths.ownPath else { return nil }
    let path = "/" + own.split(separator: "/").dropLast().joined(separator: "/") + "/vipguard"
    return access(path, X_OK) == 0 ? path : nil
  }()

  private let process: ChildProcess
  private let scratch: TemporaryDirectory
  private let pipe: Int32

  private var directory: String { scratch.path }

  init() throws {
    scratch = try TemporaryDirectory()
    let errors = scratch.path + "/errors"
    try #require(mkfifo(errors, 0o600) == 0)
    pipe = open(errors, O_RDWR | O_NONBLOCK | O_CLOEXEC)
    let filling = [UInt8](repeating: UInt8(ascii: "-"), count: 4096)
    while write(pipe, filling, filling.count) > 0 {}
    // A guard removes leftovers, so it must not see this machine's network.
    process = try ChildProcess(
      ["unshare", "--net", try #require(Self.program), "--socket", scratch.path + "/socket"],
      log: "/dev/null", errors: errors)
  }

  deinit { close(pipe) }

  func signal(_ number: Int32) { process.signal(number) }

  /// Sends one packet on a new connection and returns the reply.
  func request(_ packet: [UInt8]) throws -> GuardReply {
    let client = socket(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue), 0)
    defer { close(client) }
    var timeout = timeval(tv_sec: 10, tv_usec: 0)
    setsockopt(
      client, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: "\(directory)/socket".utf8) }
    let isConnected = IsolatedNetwork.wait(upTo: 10_000) {
      withUnsafePointer(to: &address) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
          connect(client, $0, socklen_t(MemoryLayout<sockaddr_un>.size)) == 0
        }
      }
    }
    try #require(isConnected, "no guard at \(directory)")
    try #require(send(client, packet, packet.count, 0) == packet.count)
    var buffer = [UInt8](repeating: 0, count: 4096)
    let count = recv(client, &buffer, buffer.count, 0)
    try #require(count > 0, "the guard does not answer")
    return try GuardReply(packet: buffer[..<count])
  }
}
