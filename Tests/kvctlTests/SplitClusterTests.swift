import AdminSupport
import ClientProtocol
import KeyValueClient
import NetworkTypes
import RaftTypes
import Testing

@testable import ClusterAdmin

@Suite("kvctl never takes two clusters for one")
struct SplitClusterTests {
  private static let old = ClusterID(0xab, epoch: 1)
  private static let new = ClusterID(0xab, epoch: 2).with(epochID: 5)
  private static let sibling = ClusterID(0xab, epoch: 2).with(epochID: 6)
  private let node = Endpoint(host: "10.0.0.1", port: 7379)
  private let vip = Endpoint(host: "10.0.0.100", port: 7379)

  @Test(
    "status names the cluster, epoch and recovery of each endpoint",
    arguments: [old, sibling, ClusterID(0xcd, epoch: 2)])
  func status(other: ClusterID) throws {
    try MergedClusterStatus.checkIsOneCluster([(node, Self.new), (vip, Self.new)])
    let failure = #expect(throws: CommandFailure.self) {
      try MergedClusterStatus.checkIsOneCluster([(node, Self.new), (vip, other)])
    }
    let expected = "cluster ab epoch 2 (ID 5) at \(node); \(other.fullName) at \(vip)"
    #expect(failure?.message.contains(expected) == true)
  }

  @Test(
    "on a member, the VIP is used only if the member's cluster responds there",
    arguments: [new, old, sibling, nil])
  func member(holder: ClusterID?) throws {
    let check = VIPHolderCheck([vip, node], sockets: []) { $0 == IPAddress("10.0.0.1") }
    var warnings: [String] = []
    let usable = try check.select(
      warn: { warnings.append($0) }, clusterAt: { $0 == vip ? holder : Self.new })
    #expect(usable == (holder == Self.new ? [vip, node] : [node]))
    #expect(warnings.count == (holder == Self.new || holder == nil ? 0 : 1))
  }

  @Test("a VIP is not used while the member's own cluster is unknown")
  func unknown() throws {
    let check = VIPHolderCheck([vip, node], sockets: []) { $0 == IPAddress("10.0.0.1") }
    #expect(try check.select(warn: { _ in }, clusterAt: { $0 == vip ? Self.new : nil }) == [node])
  }

  @Test("the VIP of a local cluster is checked against its nodes, if they listen")
  func localCluster() throws {
    let line = "0: 0100007F:1CD6 00000000:0000 0A 0:0 0:0 0 0 0 4711 1"
    let socket = try #require(TCPListener(line: line[...]))
    let all = Endpoint.localCluster
    #expect(VIPHolderCheck(all, sockets: [socket]).vips == [all[0]])
    #expect(VIPHolderCheck(all, sockets: []).vips.isEmpty)
  }

  @Test("a dismissal finds the epoch's ID and the cluster to keep, and never guesses")
  func dismissal() throws {
    let superseded = (
      cluster: Self.old, epochs: [RecoveryEpochReport.DetectedRecoveryEpoch(Self.new, .superseding)]
    )
    let recovered = (cluster: Self.new, epochs: [RecoveryEpochReport.DetectedRecoveryEpoch]())
    let alerted = (
      cluster: Self.old, epochs: [RecoveryEpochReport.DetectedRecoveryEpoch(Self.sibling, .seen)]
    )
    let byNumber = RecoveryEpochDismissal(epoch: 2, id: nil)
    #expect(try byNumber.choose([recovered, superseded]) == (Self.new, Self.old))
    for nodes in [[superseded, alerted], [recovered]] {
      #expect(throws: CommandFailure.self) { try byNumber.choose(nodes) }
    }
    let byID = RecoveryEpochDismissal(epoch: 2, id: 6)
    #expect(try byID.choose([superseded, alerted]) == (Self.sibling, Self.old))
    #expect(throws: CommandFailure.self) { try byID.choose([superseded, recovered]) }
  }
}
