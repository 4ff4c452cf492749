internal import Determinism

/// A leader that does not get the virtual IP: why, and when a person was told.
struct AddressAbsence: Sendable {
  /// The newest reason, since the address was held last.
  private(set) var reason: String?
  private var since: Instant?
  private var told: (reason: String, at: Instant)?

  /// A holder that hands over needs some milliseconds, a lease of one that fell silent some seconds
  /// at most: nobody need hear of that.
  private static let patience = TimeSpan.seconds(3)
  /// A log that is read an hour later still says it.
  private static let reminder = TimeSpan.seconds(60)

  mutating func refused(_ reason: String, at now: Instant) {
    self.reason = reason
    if since == nil { since = now }
  }

  /// The address is held here, or this node leads no more.
  mutating func ended() { self = AddressAbsence() }

  /// The reason, once it has lasted so long that it does not pass by itself.
  func lasting(at now: Instant) -> String? {
    since.map { now >= $0 + Self.patience } == true ? reason : nil
  }

  /// What a person should hear now, if anything.
  mutating func news(at now: Instant) -> String? {
    guard let reason = lasting(at: now) else { return nil }
    if let told, told.reason == reason, now < told.at + Self.reminder { return nil }
    told = (reason, now)
    return reason
  }
}
