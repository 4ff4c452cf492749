internal import Determinism

/// Limits on what nodes report about service addresses.
enum Limits {
  /// How far apart nodes may report a change of backends, however fast their checks are. They read
  /// registrations twice a second.
  static let minBackendSkew = TimeSpan.seconds(2)
  /// How long a node may take to apply its assignment before it reports that it cannot serve. The
  /// address is down meanwhile, and status may be wrong for 5 s at most.
  static let assignmentLag = TimeSpan.seconds(2)
  /// Maximum length of a health remark. It fits vipguard's longest message with some context, and
  /// keeps a report on 256 addresses under 200 KB.
  static let remarkBytes = 700
  /// Maximum number of nodes that an address's condition names. The overview lists them all.
  static let namedNodes = 3
  /// Maximum number of addresses in a planned move at one time. A host releases and claims them one
  /// by one, so each would otherwise be down for as long as all of them take.
  static let concurrentMoves = 8
  /// The pause before a failed or incomplete pin is requested again.
  static let pinRetry = TimeSpan.milliseconds(200)
  /// The least time that a newly started leader gives the members to report forced pins. It covers
  /// a survivor's reconnection and the replay of its log.
  static let forcedPinWait = TimeSpan.seconds(5)
  /// How long status and metrics show a rejected pin, so that an operator notices it.
  static let rejectedPinWarning = TimeSpan.seconds(3600)
  /// How long the VIP's connections are kept after its lease has lapsed.
  static let vipPause = TimeSpan.seconds(2)
}
