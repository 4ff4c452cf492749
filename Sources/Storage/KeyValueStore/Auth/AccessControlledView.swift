package import ClientProtocol

/// A view of the store that can be read only after a permission check against that same view.
///
/// A call may wait for a long time after the replica has authorized it. Code that reads the store
/// outside the replica gets only this type, so it cannot pair an earlier check with a later state.
package struct AccessControlledView: Sendable {
  /// What the caller is going to read.
  package enum Scope {
    case ranges([KeyRange])
    /// Keys, users and everything else, which needs the root role.
    case everything
  }

  private let view: StoreView

  package init(_ view: StoreView) { self.view = view }

  /// The view, if its own users and roles allow `caller` to read `scope`.
  package func open(
    for caller: Caller?, reading scope: @autoclosure () -> Scope
  ) throws(StoreRejection) -> StoreView {
    guard let authorizer = try view.authorizer(for: caller) else { return view }
    guard case .ranges(let ranges) = scope() else { throw .forbidden(.everything) }
    for range in ranges { try authorizer.checkRead(range) }
    return view
  }
}
