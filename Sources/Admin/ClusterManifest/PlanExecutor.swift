internal import AddressDefinition
internal import AdminSupport
internal import ClientProtocol
package import KeyValueClient

/// Sends the steps of a plan to the cluster.
package struct PlanExecutor {
  private let plan: ApplyPlan
  private let client: KeyValueClient
  private let releaseTimeout: Duration

  /// - Parameter releaseTimeout: How long a step waits for an address or unit to be released.
  package init(_ plan: ApplyPlan, client: KeyValueClient, releaseTimeout: Duration) {
    (self.plan, self.client, self.releaseTimeout) = (plan, client, releaseTimeout)
  }

  /// Stops at the first error.
  package func run(onApplied: (ApplyStep) -> Void) async throws {
    for (index, step) in plan.steps.enumerated() {
      do {
        try await perform(step.operation)
      } catch let error as ClientError {
        let isUnavailable = CommandFailure.Status(error) == .unavailable
        let next = isUnavailable ? "Run" : "Correct this, and run"
        throw CommandFailure(
          "stopped at change \(index + 1) of \(plan.steps.count) (\(step.summary)): "
            + "\(error.message). \(next) kvctl apply again to finish",
          status: isUnavailable ? .unavailable : .failed, cause: error.cause)
      }
      onApplied(step)
    }
  }

  private func perform(_ operation: ApplyStep.Operation) async throws {
    switch operation {
    case .define(let new, let old): try await define(new, replacing: old)
    case .removeAddress(let address):
      // Somebody may have removed the address since the plan was made.
      do { try await client.removeServiceAddress(address) } catch {
        guard error.code == .notFound else { throw error }
      }
    case .addRole(let name): try await client.addRole(name)
    case .removeRole(let name): try await client.removeRole(name)
    case .permit(let role, let permission):
      try await client.grantPermission(permission.access, on: permission.range, toRole: role)
    case .forbid(let role, let range): try await client.revokePermission(on: range, fromRole: role)
    case .addUser(let name, let roles): try await client.addUser(name, password: nil, roles: roles)
    case .removeUser(let name): try await client.removeUser(name)
    case .grant(let role, let user): try await client.grantRole(role, toUser: user)
    case .revoke(let role, let user): try await client.revokeRole(role, fromUser: user)
    case .quota(let quota, _) where quota.isUnlimited:
      try await client.removeQuota(of: quota.prefix)
    case .quota(let quota, _): try await client.setQuota(quota)
    }
  }

  private func define(_ new: ServiceAddressDefinition, replacing old: ServiceAddressDefinition?)
    async throws
  {
    let deadline = ContinuousClock.now + releaseTimeout
    while true {
      do {
        try await client.updateServiceAddress(new.address, creating: old == nil) {
          try Self.update(&$0, from: old, to: new)
        }
        return
      } catch let error as ClientError {
        // Retry while a holder is still releasing a needed IP address. The server reports
        // `compareFailed` if that address has left a group, and `badRequest` if it was removed.
        let mayPass =
          error.code == .compareFailed || error.code == .badRequest && plan.awaitsRemovals
        guard mayPass, ContinuousClock.now < deadline else { throw error }
      }
      try await Task.sleep(for: Limits.retryInterval)
    }
  }

  /// Replaces `stored` with `new`, keeping backend drains that began after planning. Throws if
  /// another client has changed anything else.
  static func update(
    _ stored: inout ServiceAddressDefinition, from old: ServiceAddressDefinition?,
    to new: ServiceAddressDefinition
  ) throws(CommandFailure) {
    let expected = [old ?? ServiceAddressDefinition(new.address), new]
    guard expected.contains(where: { stored.withoutDrains().differences(to: $0).isEmpty }) else {
      throw CommandFailure(
        "stopped, because another client has just changed \(new.address); see the remaining "
          + "changes with --dry-run, then run kvctl apply again")
    }
    stored = new.keepingDrains(of: stored)
  }
}
