/// The bounds of this module.
enum Limits {
  /// Bytes of a snapshot that are copied to a stream at a time.
  static let copiedBytes = 1 << 20
  /// How long `setup` waits for a new member to catch up. Catching up continues after the timeout.
  static let joinTimeout: Duration = .seconds(600)
  /// How long kvctl waits to learn which cluster holds the VIP, as long as a client waits to
  /// connect. After that it uses this machine's node, which forwards to the leader.
  static let vipCheck: Duration = .milliseconds(500)
  /// A host that accepts no connection for this long counts as unreachable. This allows for two
  /// lost packets.
  static let probeTimeout: Duration = .milliseconds(3500)
  /// Seconds for which the certificate that kvctl issues to itself is valid, and for which it is
  /// used for new connections. The difference allows for nodes whose clocks are ahead.
  static let certificateLifetime: Double = 3600
  static let certificateReuse: Double = 60
}
