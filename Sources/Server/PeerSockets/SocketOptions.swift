internal import Determinism
internal import Glibc
internal import NIOCore

/// Socket options of peer connections (tcp(7)).
enum SocketOptions {
  typealias OptionAndValue = (ChannelOptions.Types.SocketOption, SocketOptionValue)

  /// Disables Nagle's algorithm and enables TCP keepalive, so that a dead peer is detected even on
  /// a connection that this node only reads from. Keepalive sends three probes, 2 s apart, after 5
  /// s of idle time.
  static func connection(_ timing: PeerTimeouts) -> [OptionAndValue] {
    [
      (.tcpOption(.tcp_nodelay), 1),
      (.socketOption(.so_keepalive), 1),
      (.tcpOption(.init(rawValue: TCP_KEEPIDLE)), 5),
      (.tcpOption(.init(rawValue: TCP_KEEPINTVL)), 2),
      (.tcpOption(.init(rawValue: TCP_KEEPCNT)), 3),
      (
        .tcpOption(.init(rawValue: TCP_USER_TIMEOUT)),
        SocketOptionValue(clamping: timing.tcpUserTimeout.milliseconds)
      ),
    ]
  }

  static let waterMark = ChannelOptions.Types.WriteBufferWaterMark(
    low: Limits.writeBufferLow, high: Limits.writeBufferHigh)

  static let readAllocator = AdaptiveRecvByteBufferAllocator(
    minimum: 1024, initial: 16 << 10, maximum: Limits.readBuffer)
}

extension TimeSpan {
  var amount: TimeAmount { .nanoseconds(Int64(clamping: nanoseconds)) }
}
