package import FoundationEssentials
internal import NIOCore

/// Certificate validity periods, size limits and handshake budgets.
package enum Limits {
  static let day: TimeInterval = 86_400

  /// The validity period of a generated CA certificate, long enough that it never expires in an
  /// unattended cluster.
  static let caValidity: TimeInterval = 20 * 365 * day

  /// The validity period of a node certificate. It is short enough to limit how long a stolen
  /// certificate works, and long enough for a node to be offline for months.
  static let nodeValidity: TimeInterval = 180 * day

  /// A node renews its certificate this long before expiry, leaving two months to fix a clock or
  /// disk problem.
  static let renewalWindow: TimeInterval = 60 * day

  /// How long before expiry the node warns about certificates that it cannot renew.
  package static let expiryWarningWindow: TimeInterval = 30 * day

  /// When the built-in CA's certificates become valid, so that no clock can be too early for them.
  /// A machine without a battery boots in 1970, and its time server may be behind the cluster.
  static let validityStart = Date(timeIntervalSince1970: 0)

  /// The maximum size of a certificate or key file. A typical chain is a few KiB.
  static let fileBytes = 1 << 20

  /// The maximum number of subject alternative names that a renewed certificate copies from the
  /// previous one.
  static let inheritedNames = 32

  /// The number of distinct certificates for which a TLS context remembers the chain, in a few MiB.
  /// At the limit, the context is replaced, which costs each client one full handshake.
  static let sessionChains = 16_384

  /// How long a peer connection stays open after its certificate has become invalid: enough for
  /// the dialing node to notice and open a new one, each of which can take two seconds.
  static let peerReplacementTime = TimeAmount.seconds(6)

  /// How long a join token is valid.
  package static let tokenValidity: TimeInterval = 3600

  /// The CPU time for handshakes between two polls of a loop's sockets: about two handshakes.
  static let handshakeBudget = TimeAmount.milliseconds(2)

  /// The highest value to which a busy I/O thread raises `handshakeBudget`. A request spans a few
  /// iterations, so handshakes delay it by a small multiple of this.
  static let maxHandshakeBudget = TimeAmount.milliseconds(10)

  /// On the replica thread, handshakes pause for this multiple of the CPU time that they used,
  /// which limits them to a fifth of the time.
  static let handshakePauseFactor = 5

  /// The longest such pause, so that one slow step cannot make members' handshakes time out.
  static let maxHandshakePause = TimeAmount.milliseconds(250)

  /// How often a started handshake may be queued ahead of new ones. A normal one needs two or three
  /// steps, and one that arrives byte by byte would otherwise starve the others.
  static let priorityHandshakeSteps = 8

  /// The queued input above which a connection is no longer read, or is closed if it precedes
  /// the server's first response. It fits a full TLS record; a ClientHello has up to about 2 KiB.
  static let queuedHandshakeBytes = 17 << 10

  /// Closed connections are removed from the handshake queues once these have doubled and grown by
  /// this many entries, which keeps the cost per connection constant.
  static let handshakeQueueSlack = 1024
}
