/// Limits on the actions in one model-checked execution. Message and disk delays are unbounded.
///
/// Message loss needs no action: a lost message is one that is not delivered within the depth
/// limit.
package struct SearchBounds: Hashable, Sendable {
  /// The maximum number of timer expirations (elections and heartbeats).
  package var expiries = 2
  /// The maximum number of times that a node stops waiting for a silent leader and may vote again.
  package var lingers = 1
  package var restarts = 1
  /// The maximum number of duplicated messages.
  package var copies = 1
  package var proposals = 2
  /// The maximum number of actions in one execution.
  package var depth = 12
  /// The maximum number of distinct states. Each takes about 250 bytes.
  package var states = 4_000_000

  package init() {}
}

/// How much of each search bound an execution has used.
struct ConsumedSearchBudget: Hashable {
  var expiries: UInt8 = 0
  var lingers: UInt8 = 0
  var restarts: UInt8 = 0
  var copies: UInt8 = 0
  var proposals: UInt8 = 0

  var packed: UInt64 {
    UInt64(expiries) | UInt64(lingers) << 8 | UInt64(restarts) << 16 | UInt64(copies) << 24
      | UInt64(proposals) << 32
  }
}
