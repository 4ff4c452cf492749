internal import BinaryCodec
package import ClientProtocol

extension RequestContext {
  /// Reads a lease's TTL without its keys. This reveals nothing about the keys, so any user may do
  /// it.
  package func readTimeToLive(
    of lease: LeaseID, _ consistency: Consistency, _ completion: @escaping Completion<LeaseView>
  ) {
    let afterAllKeys = Bytes(repeating: .max, count: SizeLimits.boundBytes)
    submit(.examine(.lease(lease, keysAfter: afterAllKeys), consistency), as: .cluster) { reply in
      if let denial = self.services.denial(of: self.caller, as: .user, for: "look") {
        return completion(.failure(denial))
      }
      guard case .found(.lease(let found, _)) = reply.body else {
        return completion(.failure(reply.body.failure))
      }
      completion(.success(LeaseView(id: found.id, timeToLive: found.timeToLive, left: found.left)))
    }
  }
}
