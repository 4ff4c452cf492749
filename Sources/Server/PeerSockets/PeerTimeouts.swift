package import Determinism

/// Timeouts for peer connections. The defaults suit a LAN with election timeouts of 300 ms to 1 s.
package struct PeerTimeouts: Sendable {
  /// The time allowed for the handshake. A loaded host responds within a few hundred milliseconds.
  package var handshake = TimeSpan.seconds(2)
  /// The connect timeout per address. It allows one SYN retransmission after 1 s (RFC 6298).
  package var connect = TimeSpan.seconds(2)
  /// The range of delays between reconnect attempts. The minimum is shorter than any election
  /// timeout. The maximum limits how long a restarted node waits for its peers to reconnect.
  package var minBackoff = TimeSpan.milliseconds(20)
  package var maxBackoff = TimeSpan.seconds(1)
  /// TCP_USER_TIMEOUT (tcp(7)). Without it, a connection that survives a partition waits out the
  /// kernel's retransmission backoff after the partition heals.
  package var tcpUserTimeout = TimeSpan.seconds(2)

  package init() {}
}
