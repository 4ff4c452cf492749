import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("Permissions in a cluster")
struct PermissionsTests {
  private static let ann = Caller.user("ann", password: 0)

  /// Three nodes with authentication enabled. User `ann` may read and write the prefix `a`.
  private func clusterWithAuth() -> (ReplicaTestCluster, leader: Int, followers: [Int]) {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    let record = PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: [1])
    let own = Permission(.readAndWrite, on: .prefix(Bytes("a".utf8)))
    let changes: [AuthChange] = [
      .addUser("root", password: record), .grant(role: "root", to: "root"),
      .addUser("ann", password: nil), .addRole("web"), .grant(role: "web", to: "ann"),
      .permit(role: "web", own), .enable,
    ]
    change(&replicas, leader, changes)
    return (replicas, leader, followers)
  }

  private func change(_ replicas: inout ReplicaTestCluster, _ node: Int, _ changes: [AuthChange]) {
    let command = Command(.auth(changes)).encoded()[...]
    _ = send(&replicas, node, .write(command), as: .cluster)
    replicas.advance(.milliseconds(50))
  }

  private func send(
    _ replicas: inout ReplicaTestCluster, _ node: Int, _ request: ClientRequest, as caller: Caller?
  ) -> ClientReply.Body? {
    let tag: UInt64 = 1 << 40 + replicas.now.nanoseconds
    replicas.step(
      node, .call(ClientCall(request, timeoutMilliseconds: 5000, caller: caller), tag: tag))
    replicas.advance(.milliseconds(60))
    return replicas.reply(node, tag)?.body
  }

  private func rejection(_ body: ClientReply.Body?) -> StoreRejection? {
    guard case .written(let result)? = body, case .refused(let rejection) = result.outcome else {
      return nil
    }
    return rejection
  }

  @Test("a call keeps its caller on its way to the leader", arguments: [true, false])
  func forwarded(atLeader: Bool) {
    var (replicas, leader, followers) = clusterWithAuth()
    let node = atLeader ? leader : followers[0]
    #expect(rejection(send(&replicas, node, .put("a1", "x"), as: Self.ann)) == nil)
    #expect(replicas.stored(node, "a1") == "x")
    #expect(rejection(send(&replicas, node, .put("b", "x"), as: Self.ann)) == .forbidden(.write))
    #expect(rejection(send(&replicas, node, .put("a1", "y"), as: nil)) == .notSignedIn)
    guard case .failed(let error)? = send(&replicas, node, .takeSnapshot, as: Self.ann) else {
      Issue.record("a snapshot for everybody")
      return
    }
    #expect(error.code == .permissionDenied)
  }

  @Test("a client command that already names a caller is rejected")
  func forgedCaller() {
    var (replicas, leader, _) = clusterWithAuth()
    guard case .write(let bytes) = ClientRequest.put("b", "x") else {
      Issue.record("a put is not a write")
      return
    }
    let signed = Command.signed(bytes, by: .cluster)
    guard case .failed(let error)? = send(&replicas, leader, .write(signed), as: Self.ann) else {
      Issue.record("it was taken")
      return
    }
    #expect(error.code == .badRequest)
  }

  @Test("leases still expire with authentication enabled")
  func maintenance() {
    var (replicas, leader, _) = clusterWithAuth()
    let put = Put(key: Bytes("a1".utf8), value: Bytes("x".utf8))
    let command = Command(.putFor(put, timeToLive: 1000)).encoded()[...]
    #expect(rejection(send(&replicas, leader, .write(command), as: Self.ann)) == nil)
    #expect(replicas.stored(leader, "a1") == "x")
    replicas.advance(.seconds(3))
    #expect(replicas.stored(leader, "a1") == nil)
  }

  private func watch(_ replicas: inout ReplicaTestCluster, _ node: Int) {
    let query = WatchQuery(range: .prefix(Bytes("a".utf8)))
    let call = ClientCall(.watch(query), timeoutMilliseconds: 1000, caller: Self.ann)
    replicas.step(node, .subscribe(call, tag: 7), .requestNext(tag: 7))
  }

  private func end(of replicas: ReplicaTestCluster, _ node: Int) -> ClientError? {
    if case .end(let error)? = replicas[node].watchUpdates[7]?.last { error } else { nil }
  }

  @Test("a watch ends when its user may not read any more")
  func watches() {
    var (replicas, leader, followers) = clusterWithAuth()
    watch(&replicas, followers[0])
    change(&replicas, leader, [.addRole("other")])
    #expect(end(of: replicas, followers[0]) == nil)
    change(&replicas, leader, [.revoke(role: "web", from: "ann")])
    #expect(end(of: replicas, followers[0])?.code == .permissionDenied)
  }

  @Test("a node that is cut off ends watches and stale reads after ten seconds")
  func cutOff() {
    var (replicas, _, followers) = clusterWithAuth()
    let node = followers[0]
    watch(&replicas, node)
    replicas.isolate(node)
    replicas.advance(.seconds(9))
    #expect(end(of: replicas, node) == nil)
    guard case .range? = send(&replicas, node, .get("a1", .stale), as: Self.ann) else {
      Issue.record("too early")
      return
    }
    replicas.advance(.seconds(3))
    #expect(end(of: replicas, node)?.code == .noQuorum)
    guard case .failed(let error)? = send(&replicas, node, .get("a1", .stale), as: Self.ann) else {
      Issue.record("a stale read")
      return
    }
    #expect(error.code == .noQuorum)
  }

  @Test("a leader that has not applied its log yet still enforces permissions")
  func earlyLeader() {
    var (replicas, _, _) = clusterWithAuth()
    for number in 1...3 { replicas.kill(number) }
    for number in 1...3 { replicas.start(number) }
    // The calls are queued on each node until a leader is known.
    let tag: UInt64 = 1 << 50
    for number in 1...3 {
      for (offset, request) in [ClientRequest.put("a\(number)", "x"), .takeSnapshot].enumerated() {
        let call = ClientCall(request, timeoutMilliseconds: 5000, caller: Self.ann)
        replicas.step(number, .call(call, tag: tag + UInt64(offset)))
      }
    }
    let leader = replicas.elect()
    replicas.advance(.milliseconds(300))
    #expect(replicas.stored(leader, "a\(leader)") == "x")
    #expect(replicas.error(leader, tag + 1)?.code == .permissionDenied)
  }

  @Test("internal proposals name the cluster as caller, even with authentication disabled")
  func ownCommands() throws {
    var (replicas, leader, _) = clusterWithAuth()
    change(&replicas, leader, [.disable])
    let proposal = replicas[leader].replica.state.ownProposal(.timePasses)
    #expect(proposal.payload == .command(Command(.timePasses, caller: .cluster).encoded()[...]))
  }
}
