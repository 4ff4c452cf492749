internal import Determinism

/// Limits on what nodes report about service addresses.
enum Limits {
  /// The least time allowed for all nodes to report the same change of backends, however fast their
  /// health checks are. Nodes read backend registrations twice a second.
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

  // MARK: Probes

  /// How often each address is probed, as long as the budget allows.
  static let probePeriod = TimeSpan.seconds(4)

  /// The budget of a host: 4 probes, and 50 frames or connections, a second.
  static let probeSpacing = TimeSpan.milliseconds(250)
  static let probeCost = TimeSpan.milliseconds(20)

  /// With more addresses than this (16 and the VIP), the gap between routine probes grows toward
  /// `probeSpacingAtRest` while none fails. It is half of that at `probeSlowdownMidpoint` more.
  static let maxAddressesAtFullProbeRate = 17
  static let probeSpacingAtRest = TimeSpan.seconds(1)
  static let probeSlowdownMidpoint: UInt64 = 8

  /// How soon after a move or a change the address is probed.
  static let probeDelay = TimeSpan.milliseconds(500)

  /// A probe that fails takes 2.4 s.
  static let probeDuration = TimeSpan.seconds(3)

  /// How late a member's next result may be.
  static let probeSlack = TimeSpan.milliseconds(3500)

  /// How long after an outage is seen a probe must fail again before the holder gives up the
  /// address.
  static let pathConfirmation = TimeSpan.seconds(2)

  /// How often probe results are re-evaluated, and old ones dropped, while some probe fails.
  static let pathEvaluationInterval = TimeSpan.milliseconds(250)

  /// How long a node that gave up an address after failed probes may not take it back. The time
  /// doubles with each repeat, so an address that fails on every node moves ever less often.
  static let pathBackoff = TimeSpan.seconds(30)...TimeSpan.seconds(960)
  /// The most paths per address that are remembered as having worked.
  static let maxRememberedWorkingPaths = 256
}
