import NetworkTypes

/// The addresses of ended leases, whose fences are closed in one transaction.
struct ReleaseBatch {
  var addresses: [IPAddress] = []
  /// Those whose connections are reset first, while the resets can still reach the clients.
  var resetting: [IPAddress] = []
  /// The groups that were pinned, and so have no fence to close.
  var pinned: [[IPAddress]] = []
}
