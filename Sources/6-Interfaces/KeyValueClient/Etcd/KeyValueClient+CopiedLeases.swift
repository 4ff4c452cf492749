package import ClientProtocol

extension KeyValueClient {
  /// Grants a lease under the number that it has in another cluster. Only etcd's API can do that.
  /// - Returns: the lease that has this number already, if there is one.
  package func copyLease(_ id: LeaseID, seconds: UInt64) async throws(ClientError) -> LeaseView? {
    let body = #"{"ID":"\#(Int64(bitPattern: id.number))","TTL":"\#(seconds)"}"#
    var request = HTTPRequest(.post, "/v3/lease/grant", body: Array(body.utf8)[...])
    request.takesTimeout = false
    do throws(ClientError) {
      try await perform(request, .write(ifUnknown: .sendAgain)) { _ throws(ReplyFault) in }
      return nil
    } catch {
      guard let existing = try? await lease(id) else { throw error }
      return existing
    }
  }
}
