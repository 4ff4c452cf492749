package import ClientProtocol

extension KeyValueClient {
  /// Grants a lease under the number that it has in another cluster. Only etcd's API can do that.
  package func copyLease(_ id: LeaseID, seconds: UInt64) async throws(ClientError) {
    let body = #"{"ID":"\#(Int64(bitPattern: id.number))","TTL":"\#(seconds)"}"#
    var request = HTTPRequest(.post, "/v3/lease/grant", body: Array(body.utf8)[...])
    request.takesTimeout = false
    do throws(ClientError) {
      try await perform(request, .write(ifUnknown: .sendAgain)) { _ throws(ReplyFault) in }
    } catch {
      // It is here already, perhaps since an earlier import.
      guard (try? await renewLease(id)) != nil else { throw error }
    }
  }
}
