import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

/// Adding members and wiping their disks.
extension Cluster {
  func peer(_ id: Int) -> Endpoint { Endpoint(host: host, port: 7390 + UInt16(id)) }

  /// Starts a node with an empty data directory, and returns once it is waiting to be added.
  func startEmpty(_ id: Int) async throws {
    mkdir(directory(id), 0o755)
    try launcher.spec(id).writeConfiguration()
    try start(id)
    _ = try await eventually("node \(id) waits") { try? await client(at: endpoint(id)).node() }
  }

  /// Adds a waiting node with `kvctl member add`.
  func addMember(_ id: Int, _ extraArguments: String...) async throws -> CommandResult {
    let arguments = [
      "member", "add", "\(id)", "--peer", peer(id).description, "--client",
      endpoint(id).description,
    ]
    return try await kvctl(arguments + extraArguments + clientFlags)
  }

  /// Deletes everything in a stopped node's directory except its configuration.
  func wipe(_ id: Int) { launcher.spec(id).wipe(keeping: "node.yaml") }

  /// Waits until member `id` has the expected status and no membership change is in progress.
  func waitForMember(_ id: Int, as expected: MemberStatus) async throws {
    _ = try await eventually("node \(id) is \(expected)") { () -> Bool? in
      guard let membership = try? await client.members(), membership.leader != nil,
        membership.isCommitted, !membership.isJoint
      else { return nil }
      return membership[NodeID(UInt64(id))]?.memberStatus ?? .nonMember == expected ? true : nil
    }
  }

  /// Waits until node `id` reports exactly the expected members and statuses.
  func waitForMembershipView(_ id: Int, _ expected: [UInt64: MemberStatus]) async throws {
    let nodeClient = client(at: endpoint(id))
    var last: [UInt64: MemberStatus] = [:]
    do {
      _ = try await eventually("node \(id) sees \(expected)") { () -> Bool? in
        guard let status = try? await nodeClient.status() else { return nil }
        last = [:]
        for node in status.nodes { last[node.id.number] = node.memberStatus }
        return last == expected ? true : nil
      }
    } catch {
      throw WaitTimeoutError(description: "\(error): it sees \(last)")
    }
  }

  func faultTolerance() async throws -> Int { try await client.status().canLose }

  /// Waits until the cluster tolerates `count` failures. A voter counts only once the leader has
  /// seen it catch up.
  func waitForFaultTolerance(_ count: Int) async throws {
    _ = try await eventually("\(count) more may fail") {
      (try? await faultTolerance()) == count ? true : nil
    }
  }
}
