package import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftTypes

/// A watch and its position in the event history.
///
/// The client pulls each notification, so nothing is buffered. Events that occur in between are
/// read from the store's history.
struct Watch: Sendable {
  /// The kind of notification that the watch delivers.
  enum Mode: Hashable, Sendable {
    /// A stream of change events, preceded by a message with the start revision.
    case events
    /// The current value, sent once after it changes.
    case value(RangeQuery)
  }

  enum Stage: Hashable, Sendable {
    /// The client has not requested the next notification yet.
    case idle
    /// The client is waiting for this node to apply `minIndex`.
    case awaitingIndex
    /// The client is caught up and waiting for the next change.
    case waiting
    /// The history is being searched on another thread.
    case searching
    /// Events are pending, but this step's work budget is spent.
    case deferred
  }

  let query: WatchQuery
  let mode: Mode
  /// The index that must be applied before any notification is sent.
  let minIndex: LogIndex
  /// The watching user, whose permissions are rechecked whenever they change.
  var caller: Caller?
  /// Whether the watch stays open while there is no leader.
  var waitsForLeader = false
  /// All matching events up to this position have been sent.
  var position: WatchPosition
  var stage = Stage.idle
  var hasStarted = false
  var isProgressRequested = false
  /// The time of the next progress notification or the timeout, whichever is earlier.
  var nextDeadline: Instant
  /// When the watch times out.
  var end = Instant.distantFuture
}

/// A message for the watch with the given tag.
package struct WatchNotification: Hashable, Sendable {
  package let tag: UInt64
  package let body: WatchUpdate
}
