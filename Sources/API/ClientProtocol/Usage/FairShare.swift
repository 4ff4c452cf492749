/// The rule for every budget that clients share (decision 84). One user may fill the limit. A
/// reserve above it admits only users who use little, so that only the heavy user is rejected.
package struct FairShare: Hashable, Sendable {
  package let limit: Int
  package let reserve: Int

  /// - Parameter reserve: A quarter of the limit by default.
  package init(limit: Int, reserve: Int? = nil) {
    (self.limit, self.reserve) = (limit, reserve ?? limit / 4)
  }

  /// How much of the reserve a request may use.
  /// - Parameters:
  ///   - own: What the request's user holds, apart from this request.
  ///   - isUrgent: Whether the request renews a lease or is an administrator's. Such a request gets
  ///     half of the reserve even if its user is the heavy one.
  package func reserve(forUserWith own: Int, isUrgent: Bool = false) -> Int {
    own < reserve / 8 ? reserve : isUrgent ? reserve / 2 : 0
  }

  package func admits(
    _ amount: Int, total: Int, own: @autoclosure () -> Int, isUrgent: Bool = false
  ) -> Bool {
    total + amount <= limit
      || total + amount <= limit + reserve(forUserWith: own(), isUrgent: isUrgent)
  }
}
