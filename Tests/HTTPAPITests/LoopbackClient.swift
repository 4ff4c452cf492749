import Glibc
import NIOCore

/// A client's blocking socket; every wait is bounded by five seconds.
struct LoopbackClient: ~Copyable {
  private let descriptor: Int32

  enum ReceiveResult: Equatable {
    case closed
    case reset
    case timedOut
    case data([UInt8])
  }

  init(
    _ address: SocketAddress, from source: SocketAddress? = nil, receiveBuffer: Int32? = nil,
    timeout: TimeAmount = .seconds(5)
  ) throws {
    descriptor = socket(Int32(address.protocol.rawValue), Int32(SOCK_STREAM.rawValue), 0)
    let microseconds = Int(timeout.nanoseconds / 1000)
    var timeout = timeval(tv_sec: microseconds / 1_000_000, tv_usec: microseconds % 1_000_000)
    let length = socklen_t(MemoryLayout<timeval>.size)
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, length)
    setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, length)
    if var size = receiveBuffer {
      setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &size, socklen_t(MemoryLayout<Int32>.size))
    }
    let descriptor = descriptor
    guard source?.withSockAddr({ bind(descriptor, $0, socklen_t($1)) }) ?? 0 == 0 else {
      throw IOError(errnoCode: errno, reason: "bind")
    }
    let result = address.withSockAddr { connect(descriptor, $0, socklen_t($1)) }
    guard result == 0 else { throw IOError(errnoCode: errno, reason: "connect") }
  }

  deinit { close(descriptor) }

  /// Returns false if not all bytes could be sent.
  @discardableResult
  func send(_ text: String) -> Bool {
    let bytes = Array(text.utf8)
    return Glibc.send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL)) == bytes.count
  }

  func closeOutput() { shutdown(descriptor, Int32(SHUT_WR)) }

  /// Resets the connection, by dissolving the socket's association (connect(2)).
  func reset() {
    // AF_UNSPEC is zero.
    let unspecified = [UInt8](repeating: 0, count: MemoryLayout<sockaddr>.size)
    let descriptor = descriptor
    unspecified.withUnsafeBytes { bytes in
      guard let address = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self) else { return }
      _ = connect(descriptor, address, socklen_t(bytes.count))
    }
  }

  func receive() -> ReceiveResult {
    var bytes = [UInt8](repeating: 0, count: 64 << 10)
    let count = recv(descriptor, &bytes, bytes.count, 0)
    if count > 0 { return .data(Array(bytes.prefix(count))) }
    if count == 0 { return .closed }
    return errno == ECONNRESET ? .reset : .timedOut
  }

  /// Reads until close, reset or timeout, and returns the bytes and which of these occurred.
  func receiveAll() -> (bytes: [UInt8], ending: ReceiveResult) {
    var bytes: [UInt8] = []
    while true {
      switch receive() {
      case .data(let more): bytes += more
      case .closed: return (bytes, .closed)
      case .reset: return (bytes, .reset)
      case .timedOut: return (bytes, .timedOut)
      }
    }
  }
}
