internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// What this node has to remember of the rights beside the state.
struct RightsKeeping: Sendable {
  /// By these rights the open watches were judged.
  var seen: UInt64 = 0
  /// The node's door knows these.
  var told: UInt64 = 0
  /// Since when no leader is known, while users must sign in.
  var leaderless: Instant?
  /// It has lasted so long that this node may have missed that rights were taken away.
  var isCutOff = false

  /// How long it goes on by what it knows.
  static let patience = TimeSpan.seconds(10)

  var nextDeadline: Instant {
    isCutOff ? .distantFuture : leaderless.map { $0 + Self.patience } ?? .distantFuture
  }
}

// Who asks, and what he may. The store decides; here is where it is asked.
extension Replica {
  /// What this node carries out by itself is judged here; a read when it reads, a write when it is
  /// applied, and what another node carries out there.
  func refusal(of call: Call) -> StoreRefusal? {
    let isCarriedOutHere =
      switch call.call.request {
      case .read, .examine, .write, .watch, .awaitChange, .services: false
      case .clusterStatus: true
      case .membership: core.isLeader || core.leader == nil
      case .takeSnapshot, .transferLeadership, .changeMembership, .raiseLevel: core.isLeader
      }
    guard isCarriedOutHere else { return nil }
    return store.refusal(of: call.call.request, by: call.call.caller)
  }

  /// Whether a follower would deny a stale read that a permission it has yet to apply may allow.
  /// It then reads linearizably.
  func mayLackPermission(_ call: Call) -> Bool {
    store.asksWhoCalls && !core.isLeader && core.leader != nil
      && store.refusal(of: call.call.request, by: call.call.caller) != nil
  }

  /// A new leader knows level and rights only once it has applied an entry of its own term. Before
  /// that it would leave a write's caller out, or judge an operator by rights that are gone.
  func isTooEarly(for call: Call) -> Bool {
    let needsState =
      switch call.call.request {
      case .write: store.level <= Level(2)
      case .takeSnapshot, .transferLeadership, .changeMembership, .raiseLevel: true
      case .read, .examine, .watch, .awaitChange, .services, .clusterStatus, .membership: false
      }
    return needsState && core.isLeader && !hasAppliedInTerm
  }

  /// A client's command with its caller, as it stands in the log; nil: it names one already, which
  /// is for the node to say.
  func signed(_ command: Bytes, _ caller: Caller?) -> Bytes? {
    guard !Command.isSigned(command) else { return nil }
    guard let caller, store.level > Level(2) else { return command }
    return Command.signed(command, by: caller)
  }

  static let isSigned = ClientError(
    .badRequest, "a client cannot say for whom the command is", outcome: .notApplied,
    retryable: false)

  /// What the cluster does by itself needs nobody's rights. It says so while nobody asks, too:
  /// users may have to sign in by the time that the command is applied.
  func ownCommand(_ operation: Command.Operation) -> Bytes {
    Command(operation, caller: store.level > Level(2) ? .cluster : nil).encoded()[...]
  }

  /// Rights have changed: ends the watches of those who may not watch any more.
  mutating func judgeWatches() {
    rights.seen = store.rightsHash
    guard store.asksWhoCalls else { return }
    for tag in watches.all {
      guard let watch = watches[tag],
        let refusal = store.refusal(of: .watch(watch.query), by: watch.caller)
      else { continue }
      end(tag, ClientError(refusal))
    }
  }

  /// Notices that this node cannot hear of rights that were taken away.
  mutating func tendRights() {
    if rights.told != store.rightsHash {
      rights.told = store.rightsHash
      effects.rights = store.rights
    }
    guard store.asksWhoCalls, core.leader == nil else {
      rights.leaderless = nil
      guard rights.isCutOff else { return }
      rights.isCutOff = false
      return wakeWatches()
    }
    let since = rights.leaderless ?? now
    rights.leaderless = since
    guard !rights.isCutOff, now >= since + RightsKeeping.patience else { return }
    rights.isCutOff = true
    for tag in watches.all where watches[tag]?.waitsForLeader == false { end(tag, Self.cutOff) }
  }

  static let cutOff = ClientError(
    .noQuorum,
    "this node has not heard of a leader for ten seconds, so it cannot know who may still read: "
      + "ask another", outcome: .notApplied, retryable: true)
}
