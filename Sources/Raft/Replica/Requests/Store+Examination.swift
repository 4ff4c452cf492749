internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueStore

extension Store {
  /// The response to a read of something other than a range.
  func examine(_ question: Examination, for caller: Caller?) -> ClientReply.Body {
    switch question {
    case .lease(let id, let key):
      return lease(id, keysAfter: key).map { .found($0) }
        ?? .failed(ClientError(.leaseNotFound(id)))
    case .leases(let after):
      let page = leases(after: after)
      return .found(.leases(page.leases, more: page.more))
    case .operation(let name, let sentAgo):
      guard let fate = fate(of: name, sentAgo: sentAgo, for: caller) else {
        return .failed(ClientError(.forbidden(.ownership)))
      }
      return .found(.operation(fate))
    case .keys(let keys):
      do throws(StoreRefusal) { return .found(.keys(try read(keys))) } catch {
        return .failed(ClientError(error))
      }
    case .rights: return .found(.rights(rights(for: caller)))
    case .revision(let time): return .found(.moment(moment(at: time)))
    case .writing(let revision): return .found(.moment(moment(of: revision)))
    }
  }
}
