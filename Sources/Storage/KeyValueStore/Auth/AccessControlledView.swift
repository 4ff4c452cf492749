package import ClientProtocol

/// A view of the store that can be read only after a permission check against that same view.
///
/// Permissions may change while an already authorized request is waiting. Code outside the replica
/// can read the store only through this type, so it cannot read newer data on the strength of an
/// outdated check.
package struct AccessControlledView: Sendable {
  /// The data that the caller wants to read, which determines the required permissions.
  package enum ReadScope {
    case ranges([KeyRange])
    /// The entire store, including users and roles. Requires the root role.
    case everything
  }

  private let view: StoreView

  package init(_ view: StoreView) { self.view = view }

  /// Returns the underlying view if the users and roles stored in it allow `caller` to read
  /// `scope`. Throws otherwise.
  package func open(
    for caller: Caller?, reading scope: @autoclosure () -> ReadScope
  ) throws(StoreRejection) -> StoreView {
    guard let authorizer = try view.authorizer(for: caller) else { return view }
    guard case .ranges(let ranges) = scope() else { throw .forbidden(.everything) }
    for range in ranges { try authorizer.checkRead(range) }
    return view
  }
}
