import KeyValueClient
import Testing

extension Cluster {
  /// Makes the data directories from a snapshot, without TLS, and starts the nodes.
  func restore(_ snapshot: String) async throws {
    let members = ids.map { "\($0)=\(peer($0))/\(endpoint($0))" }.joined(separator: ",")
    let created = try await kvctl([
      "snapshot", "restore", snapshot, "--data", data, "--members", members, "--plain",
    ])
    try #require(created.code == 0, "\(created.errors)")
    for id in ids { try start(id) }
    try await waitUntilServing()
  }
}
