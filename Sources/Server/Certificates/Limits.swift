package import FoundationEssentials

/// How long certificates are valid, and what is read of them at most.
package enum Limits {
  static let day: TimeInterval = 86_400

  /// As long as a cluster may live without anybody thinking of it.
  static let authorityLife: TimeInterval = 20 * 365 * day

  /// Short enough that a stolen certificate ends by itself, long enough that a node which was
  /// switched off for a season comes back.
  static let nodeLife: TimeInterval = 180 * day

  /// A node makes itself a new certificate when the old one has so long left: a node whose clock or
  /// disk is in trouble has two months to say so.
  static let renewal: TimeInterval = 60 * day

  /// Certificates that the node cannot renew are announced from here on.
  package static let announcement: TimeInterval = 30 * day

  /// The clocks of two machines may differ by so much.
  static let clockDifference: TimeInterval = 3600

  /// Bytes of a file of certificates or keys: a chain has some thousand.
  static let fileBytes = 1 << 20

  /// Names that a renewed certificate takes over from its predecessor.
  static let inheritedNames = 32

  /// For how long somebody may join with a token.
  package static let tokenLife: TimeInterval = 3600
}
