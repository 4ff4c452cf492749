internal import ClientProtocol
internal import Determinism
internal import PeerProtocol

/// The latest report of one member, and the measurements of the link to it.
struct LinkMonitor: Sendable {
  /// Nil while the member is silent.
  private(set) var report: PeerProbe.Report?
  /// The shortest of the recent round trips, which excludes queuing and pauses at both ends.
  private(set) var roundTrip: TimeSpan?
  private(set) var ownProblem: LinkProblem?

  private var roundsSinceReport = 0
  /// Counts only rounds in which the member was known to run.
  private var roundsSinceReply = 0
  private var roundTrips = SampleWindow(capacity: 8, maxAge: .seconds(15))
  private var totals: SegmentCounts?
  /// The TCP segments sent and lost in each of the last `Limits.lossSeconds` seconds.
  private var seconds: [SegmentCounts] = []
  private var isLossy = false

  /// Loss shows only at the sender, so the finding of either end counts.
  var problem: LinkProblem? { ownProblem ?? report?.link }

  /// The delay that this link and its other end add to an acknowledgement.
  var slowdown: TimeSpan {
    guard let report else { return Limits.failureSlowdown }
    guard let problem else { return report.slowdown }
    return switch problem.kind {
    case .delay: report.slowdown + .milliseconds(UInt64(problem.amount))
    case .loss: report.slowdown + Limits.lossSlowdown
    case .silence: Limits.failureSlowdown
    }
  }

  mutating func receive(_ new: PeerProbe.Report) { (report, roundsSinceReport) = (new, 0) }

  mutating func receiveReply(sentAt: Instant, at now: Instant) {
    // A send time in the future belongs to a probe from before this node restarted.
    guard sentAt <= now else { return }
    roundsSinceReply = 0
    roundTrips.add(now.since(sentAt), at: now)
  }

  mutating func record(_ new: SegmentCounts) {
    defer { totals = new }
    // The retransmissions of an outage are no evidence against the link once it works again.
    guard let old = totals, new.sent > old.sent, new.lost >= old.lost, roundsSinceReply <= 1 else {
      return
    }
    if seconds.count == Limits.lossSeconds { seconds.removeFirst() }
    seconds.append(SegmentCounts(sent: new.sent - old.sent, lost: new.lost - old.lost))
    let lossy = seconds.count { $0.lost * 100 >= $0.sent * Limits.lossPercent }
    isLossy = lossy >= (isLossy ? 2 : 4)
  }

  /// - Parameters:
  ///   - limit: The longest acceptable round trip. Nil if the link is not probed.
  ///   - schedulingDelay: That of this node.
  mutating func runRound(limit: TimeSpan?, schedulingDelay: TimeSpan, at now: Instant) {
    roundsSinceReport += 1
    if roundsSinceReport > Limits.silentRounds { report = nil }
    guard let report, let limit else {
      (ownProblem, roundTrip, roundsSinceReply, seconds, isLossy) = (nil, nil, 0, [], false)
      return
    }
    roundsSinceReply += 1
    roundTrip = roundTrips.percentile(0, at: now)
    let waits = (schedulingDelay + (report.schedulingDelay ?? .zero)) * 2
    // The last report of a member that has failed may be a round newer than its last reply.
    if roundsSinceReply > roundsSinceReport + Limits.silentRounds {
      ownProblem = LinkProblem(.silence)
    } else if isLossy {
      let (sent, lost) = seconds.reduce((0, 0)) { ($0.0 + $1.sent, $0.1 + $1.lost) }
      ownProblem = LinkProblem(.loss, max(1, lost * 100 / sent))
    } else {
      ownProblem = roundTrip.flatMap {
        $0 > limit + waits ? LinkProblem(.delay, $0.milliseconds) : nil
      }
    }
  }
}
