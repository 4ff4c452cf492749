internal import Determinism

enum Limits {
  /// The least time that vipguard gets to answer, even if the lease ends sooner. A request may be
  /// sent just before the end of a lease, and the fence does not depend on the answer.
  static let minReplyTime = TimeSpan.milliseconds(250)
  /// A deadline that is noticed later than this shows that kvnode itself was not running.
  static let maxTimerDelay = TimeSpan.milliseconds(10)
  /// How long a starting node waits for vipguard, which normally answers within milliseconds.
  static let startTimeout = TimeSpan.seconds(2)
  /// How often the hook program and the unit's socket are looked for.
  static let fileCheckInterval = TimeSpan.seconds(1)
  static let registrationInterval = TimeSpan.milliseconds(500)
  /// The bytes kept of a backend registration's key (the longest prefix and part of a name) and of
  /// its value (more than any `[IPv6]:PORT=WEIGHT`).
  static let registrationKeyBytes = 256
  static let registrationValueBytes = 64
  /// How long a standby follows a silent holder's verdicts on backends. It outlasts a failover.
  static let holderVerdictLifetime = TimeSpan.seconds(30)
  /// How old a backend's traffic counts may be. Scanning a large flow table takes seconds.
  static let trafficValidity = TimeSpan.seconds(30)
  /// The maximum length of a backend's remark, so that the status of all backends fits in one peer
  /// frame, and the maximum number of backends named in a health remark.
  static let backendRemarkBytes = 160
  static let maxBackendsInRemark = 4
  /// The delay before resending a rejected change of a held address group or a unit's stop timeout.
  static let updateRetry = TimeSpan.seconds(2)
  /// How long a pin may take: to connect, probe for 4 s and stop a stray unit if it is forced.
  static let pinTimeout = TimeSpan.seconds(15)
  /// How soon a rejected pin or unpin is sent again.
  static let pinRetry = TimeSpan.milliseconds(250)
  /// How soon the record of a candidacy is written or removed again after a failure.
  static let markerRetry = TimeSpan.seconds(10)
  /// How long a restarted kvnode waits for its first checks before it changes a pin's backends.
  static let inheritedBackendsTimeout = TimeSpan.seconds(60)
  /// How long a host stays ineligible after a rejected claim, so that the leader tries another.
  static let claimPenalty = TimeSpan.seconds(3)
  /// How long a host stays ineligible after its unit has failed. Only another start can show that
  /// the unit works again.
  static let unitPenalty = TimeSpan.seconds(10)
  /// How long a unit fails its check before its holder restarts it. It exceeds `unitPenalty`, so
  /// that a standby takes over first if one can.
  static let firstRestartDelay = TimeSpan.seconds(30)
  /// The delay doubles up to this, so that a slow recovery gets time to finish.
  static let maxRestartDelay = TimeSpan.seconds(600)
  /// How many claims rejected as late or stale make a host ineligible. They are 100 ms apart.
  static let maxTransientRejections = 10
  /// How long an address conflict stays in a holder's status. It exceeds the usual interval between
  /// announcements, which provoke the next one.
  static let conflictReportDuration = TimeSpan.seconds(60)
  /// How long a stopping node keeps its peer connections for vipguard's release notice.
  static let noticeTime = TimeSpan.milliseconds(100)
  /// How long a service address takes no new connections before a planned release. This lets short
  /// requests finish, and adds as much to the pause.
  static let serviceDrainTime = TimeSpan.milliseconds(50)
  /// How late the kernel may remove an address whose lifetime has ended.
  static let lifetimeOverrun = TimeSpan.milliseconds(1300)

  /// How long a probe waits for a connection. It allows one retransmission of the SYN.
  static let probeConnectTimeout = TimeSpan.milliseconds(1200)

  /// When a probe that vipguard has not answered ends without a result. Its check takes 2.4 s.
  static let probeRoundTimeout = TimeSpan.milliseconds(3500)

  /// How many backends are tried before a load balancer in NAT mode counts as unreachable.
  static let probedBackends = 8

  /// How many network paths a probe remembers as working before it forgets them all. This exceeds
  /// what one address can have, so only paths of old definitions cause it.
  static let rememberedPaths = 4096

  /// How often a healthy address is reconciled while vipguard only repeats its conditions.
  static let reconcileIntervalAtRest = TimeSpan.milliseconds(900)
}
