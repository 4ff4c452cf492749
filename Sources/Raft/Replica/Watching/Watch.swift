package import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftTypes

/// A client that wants to hear of changes, and how far it was told.
///
/// It asks for each answer, so nothing is kept for it but where it stands: what it missed while it
/// was busy is read from the state's history.
struct Watch: Sendable {
  /// What it is answered with.
  enum Purpose: Hashable, Sendable {
    /// The changes themselves, from a first word on that tells where they begin.
    case events
    /// The key as it is, once, when it has changed.
    case value(RangeQuery)
  }

  enum Stage: Hashable, Sendable {
    /// It has not asked for the next answer yet.
    case idle
    /// It has asked for more than this node has applied.
    case late
    /// It has asked, and knows everything that concerns it; the answer comes when something
    /// happens.
    case waiting
    /// Its changes are being looked up on another thread.
    case searching
    /// It has changes to be sent, and the step's work is used up.
    case deferred
  }

  let query: WatchQuery
  let purpose: Purpose
  /// The state must have come so far before anything is said.
  let minIndex: LogIndex
  /// Who watches; his rights count for as long as he does.
  var caller: Caller?
  /// It stays open while there is no leader.
  var waitsForLeader = false
  /// Everything up to here was told, or did not concern it.
  var position: WatchPosition
  var stage = Stage.idle
  var hasBegun = false
  /// It has asked how far it was told.
  var isOwedProgress = false
  /// When it hears of progress, or of the end of its patience, if of nothing else before.
  var alarm: Instant
  /// When it ends although nothing else ends it.
  var end = Instant.distantFuture
}

/// What a client that watches is told.
package struct WatchNews: Hashable, Sendable {
  package let tag: UInt64
  package let body: News
}
