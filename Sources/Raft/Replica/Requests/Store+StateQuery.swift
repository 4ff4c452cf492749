internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueStore

extension Store {
  /// Serves a read-only query other than a key range.
  func respond(_ query: StateQuery, for caller: Caller?) -> ClientReply.Body {
    switch query {
    case .lease(let id, let key):
      return lease(id, keysAfter: key).map { .found($0) }
        ?? .failed(ClientError(.leaseNotFound(id)))
    case .leases(let after):
      let page = leases(after: after)
      return .found(.leases(page.leases, more: page.more))
    case .operation(let name, let sentAgo):
      guard let outcome = fate(of: name, sentAgo: sentAgo, for: caller) else {
        return .failed(ClientError(.forbidden(.ownership)))
      }
      return .found(.operation(outcome))
    case .keys(let keys):
      do throws(StoreRejection) { return .found(.keys(try read(keys))) } catch {
        return .failed(ClientError(error))
      }
    case .history: preconditionFailure("Store: a history is read by a BackgroundKVStoreJob")
    case .usersAndRoles: return .found(.auth(auth(for: caller)))
    case .auth(let user, let role):
      return .found(.auth(authView(for: caller, user: user, role: role)))
    case .revision(let time): return .found(.moment(moment(at: time)))
    case .writing(let revision): return .found(.moment(moment(of: revision)))
    }
  }
}
