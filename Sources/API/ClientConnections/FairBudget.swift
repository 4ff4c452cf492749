package import ClientProtocol
internal import Synchronization

/// A node-wide limit that follows `FairShare`.
///
/// An amount is checked before it is added, so each further thread can exceed the limit by one
/// request.
package final class FairBudget: Sendable {
  package let resource: ClientResource
  /// The limit while the budget is not frozen.
  private let configured = Atomic(0)
  private let limit = Atomic(0)
  private let reserve = Atomic(0)
  private let total = Atomic(0)

  package init(_ resource: ClientResource, _ share: FairShare) {
    self.resource = resource
    resize(to: share)
  }

  /// Revokes nothing that is in use.
  package func resize(to share: FairShare) {
    configured.store(share.limit, ordering: .relaxed)
    limit.store(share.limit, ordering: .relaxed)
    reserve.store(share.reserve, ordering: .relaxed)
  }

  package var used: Int { total.load(ordering: .relaxed) }

  package var share: FairShare {
    FairShare(limit: limit.load(ordering: .relaxed), reserve: reserve.load(ordering: .relaxed))
  }

  /// - Parameters:
  ///   - account: Nil for a client that is not known yet, which cannot use the reserve.
  ///   - held: The part of the account's use that belongs to the same request.
  package func admits(
    _ amount: Int, for account: ClientAccount?, holding held: Int = 0, isUrgent: Bool = false
  ) -> Bool {
    let isAdmitted = share.admits(
      amount, total: used, own: account.map { $0[resource] - held } ?? .max, isUrgent: isUrgent)
    if !isAdmitted { account?.denied.withLock { [resource] in $0 = resource } }
    return isAdmitted
  }

  package func add(_ amount: Int, for account: ClientAccount?) {
    total.wrappingAdd(amount, ordering: .relaxed)
    account?.add(amount, to: resource)
  }

  /// Lowers the limit to what is in use now, but not below `minimum`. Nil restores it.
  package func freeze(atLeast minimum: Int?) {
    let full = configured.load(ordering: .relaxed)
    limit.store(min(full, max(used, minimum ?? .max)), ordering: .relaxed)
  }
}

/// The part of a budget that one request or connection holds. Its owner must set it back to zero.
package struct BudgetCharge {
  /// The node's servers own their budgets, and outlive every request.
  private unowned(unsafe) let budget: FairBudget
  package private(set) var account: ClientAccount
  package var amount = 0 {
    didSet { if amount != oldValue { budget.add(amount - oldValue, for: account) } }
  }

  package init(_ budget: FairBudget, _ account: ClientAccount) {
    (self.budget, self.account) = (budget, account)
  }

  package func admits(_ more: Int, isUrgent: Bool = false) -> Bool {
    budget.admits(more, for: account, holding: amount, isUrgent: isUrgent)
  }

  /// Like `admits`, for a charge that covers many requests, which all count against their user.
  package func admitsAnotherRequest(_ more: Int, isUrgent: Bool = false) -> Bool {
    budget.admits(more, for: account, isUrgent: isUrgent)
  }

  /// Moves the charge once its user is known.
  package mutating func transfer(to other: ClientAccount) {
    guard other !== account else { return }
    account.add(-amount, to: budget.resource)
    other.add(amount, to: budget.resource)
    account = other
  }
}
