package import BinaryCodec
package import ClientProtocol
package import ClientServices
package import NIOCore
internal import Synchronization

/// Who is at the other end of a connection. Confined to the connection's event loop.
package final class ConnectedClient {
  package let address: String?
  /// The account of the client's address, for requests without a user.
  package let anonymous: ClientAccount
  /// The account of the last user who authenticated. The connection itself counts against it.
  package private(set) var account: ClientAccount
  /// The name in the client's verified certificate.
  package var certificate: Credential?
  /// Why the connection may not be used at all.
  package var denial: ClientError?
  /// Set while the connection occupies a reserve slot, above the connection limit. Tries to move it
  /// to a regular slot for the given user, and returns whether that succeeded.
  package var leaveReserve: ((ClientAccount) -> Bool)?
  private let accounts: ClientAccounts
  private var user: String?
  private var isCounted = false
  private var pendingLogins = 0

  package init(address: String?, _ accounts: ClientAccounts) {
    (self.address, self.accounts) = (address, accounts)
    anonymous = accounts[address: address]
    account = anonymous
  }

  package var hasAuthenticated: Bool { user != nil }

  package var isLoggingIn: Bool { pendingLogins > 0 }

  /// Exchanges a password for a token. The connection then counts as the user's, so that it is not
  /// closed as anonymous before the token's first use.
  package func logIn(
    _ user: String, password: Bytes, in context: RequestContext,
    _ completion: @escaping Completion<AccessToken>
  ) {
    pendingLogins += 1
    context.onEnd { self.pendingLogins -= 1 }
    context.logIn(user, password: password) { result in
      if case .success = result { _ = self.identify(.user(user, password: 0)) }
      completion(result)
    }
  }

  package func setConnected(_ isConnected: Bool) {
    guard isConnected != isCounted else { return }
    isCounted = isConnected
    account.add(isConnected ? 1 : -1, to: .connections)
    if !isConnected { leaveReserve = nil }
  }

  /// Returns the account for a request of `caller`.
  package func identify(_ caller: Caller?) -> ClientAccount {
    guard case .user(let name, _)? = caller else { return anonymous }
    guard name != user else { return account }
    let next = accounts[.user(name)]
    if isCounted {
      account.add(-1, to: .connections)
      next.add(1, to: .connections)
    }
    (user, account) = (name, next)
    return next
  }

  /// - Parameter action: A route's template or a method. It must contain no key or value.
  package func recordRejection(
    of action: @autoclosure () -> String, for account: ClientAccount,
    reason: @autoclosure () -> String
  ) {
    let count = account.rejectionCount.wrappingAdd(1, ordering: .relaxed).newValue
    accounts.log(
      about: account,
      "rejected \(action()) from \(origin(account)): \(reason()); rejections so far: \(count)")
  }

  package func recordDuration(
    _ duration: TimeAmount, of action: @autoclosure () -> String, for account: ClientAccount
  ) {
    guard duration >= Limits.slowRequest else { return }
    let milliseconds = duration.nanoseconds / 1_000_000
    accounts.log(
      about: account, "slow request: \(action()) from \(origin(account)) took \(milliseconds) ms")
  }

  /// The user, if any, and the address.
  package func origin(_ account: ClientAccount) -> String {
    account === anonymous ? "\(account.id)" : "\(account.id) at \(anonymous.id)"
  }
}

extension ClientError {
  package static let connectionLimit = ClientError(
    .overloaded, "this node is at its connection limit; use another node, or retry later",
    outcome: .notApplied, retryable: true)
}
