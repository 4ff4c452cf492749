package import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftTypes

/// A watch and its position in the event history.
///
/// The client requests each notification, so nothing is buffered. Events that occur between two
/// requests are later read from the store's history.
struct Watch: Sendable {
  /// The kind of notification that the watch delivers.
  enum NotificationKind: Hashable, Sendable {
    /// A stream of change events, preceded by a message with the start revision.
    case events
    /// A long poll, which waits for a change and then delivers the current value once.
    case value(RangeQuery)
  }

  enum DeliveryState: Hashable, Sendable {
    /// The client has not requested the next notification yet.
    case idle
    /// The client is waiting for this node to apply `minIndex`.
    case awaitingIndex
    /// The client is caught up and waiting for the next change.
    case waiting
    /// The history is being searched on another thread.
    case searching
    /// The watch has pending events but must wait, because the work budget for this event-loop
    /// iteration is used up.
    case deferred
  }

  let query: WatchQuery
  let mode: NotificationKind
  /// The index that must be applied before any notification is sent.
  let minIndex: LogIndex
  /// The watching user, whose permissions are rechecked whenever they change.
  var caller: Caller?
  /// The hash of the permissions that last authorized the watch.
  var authorizedBy: UInt64 = 0
  /// Whether the watch stays open while there is no leader.
  var waitsForLeader = false
  /// All matching events up to this position have been sent.
  var position: WatchPosition
  var stage = DeliveryState.idle
  var hasStarted = false
  /// The store's revision at the time of a progress request that has had no response yet.
  var progressTarget: Revision?
  /// The time of the next progress notification or the timeout, whichever is earlier.
  var nextDeadline: Instant
  /// When the watch times out.
  var end = Instant.distantFuture
  /// Whether the watch is in the `WatchIndex`. Maintained by `WatchTable`, like `timer`.
  var isIndexed = false
  var timer: Instant?
}

/// A message for the watch with the given tag.
package struct WatchNotification: Hashable, Sendable {
  package let tag: UInt64
  package let body: WatchUpdate

  package init(tag: UInt64, body: WatchUpdate) { (self.tag, self.body) = (tag, body) }
}
