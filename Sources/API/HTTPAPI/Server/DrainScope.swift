/// The connections that a drain covers.
package enum DrainScope: Sendable {
  case virtualAddress
  /// The node is stopping, so the listeners close for good.
  case all
}
