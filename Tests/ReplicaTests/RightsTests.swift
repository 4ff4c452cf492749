import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("Rights in a cluster")
struct RightsTests {
  private static let ann = Caller.user("ann", password: 0)

  /// Three nodes whose users must sign in; `ann` may read and write what begins with `a`.
  private func closed() -> (Trio, leader: Int, followers: [Int]) {
    var (trio, leader, followers) = Trio.led()
    for number in 1...3 {
      for peer in 1...3 where peer != number {
        trio.step(number, .peerLevel(NodeID(UInt64(peer)), .newest))
      }
    }
    _ = trio.call(leader, .raiseLevel(to: nil))
    trio.pass(.milliseconds(50))
    let record = PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: [1])
    let own = Permission(.readAndWrite, on: .prefix(Bytes("a".utf8)))
    let changes: [RightsChange] = [
      .addUser("root", password: record), .grant(role: "root", to: "root"),
      .addUser("ann", password: nil), .addRole("web"), .grant(role: "web", to: "ann"),
      .permit(role: "web", own), .enable,
    ]
    change(&trio, leader, changes)
    return (trio, leader, followers)
  }

  private func change(_ trio: inout Trio, _ node: Int, _ changes: [RightsChange]) {
    let command = Command(.rights(changes)).encoded()[...]
    _ = ask(&trio, node, .write(command), as: .cluster)
    trio.pass(.milliseconds(50))
  }

  private func ask(
    _ trio: inout Trio, _ node: Int, _ request: ClientRequest, as caller: Caller?
  ) -> ClientReply.Body? {
    let tag: UInt64 = 1 << 40 + trio.now.nanoseconds
    trio.step(
      node, .call(ClientCall(request, timeoutMilliseconds: 5000, caller: caller), tag: tag))
    trio.pass(.milliseconds(60))
    return trio.reply(node, tag)?.body
  }

  private func refusal(_ body: ClientReply.Body?) -> StoreRefusal? {
    guard case .written(let result)? = body, case .refused(let refusal) = result.outcome else {
      return nil
    }
    return refusal
  }

  @Test("a call keeps its caller on its way to the leader", arguments: [true, false])
  func forwarded(atLeader: Bool) {
    var (trio, leader, followers) = closed()
    let node = atLeader ? leader : followers[0]
    #expect(refusal(ask(&trio, node, .put("a1", "x"), as: Self.ann)) == nil)
    #expect(trio.stored(node, "a1") == "x")
    #expect(refusal(ask(&trio, node, .put("b", "x"), as: Self.ann)) == .forbidden(.write))
    #expect(refusal(ask(&trio, node, .put("a1", "y"), as: nil)) == .notSignedIn)
    guard case .failed(let error)? = ask(&trio, node, .takeSnapshot, as: Self.ann) else {
      Issue.record("a snapshot for everybody")
      return
    }
    #expect(error.code == .permissionDenied)
  }

  @Test("a command that names its caller already is none of a client's")
  func pretended() {
    var (trio, leader, _) = closed()
    guard case .write(let bytes) = ClientRequest.put("b", "x") else { return }
    let signed = Command.signed(bytes, by: .cluster)
    guard case .failed(let error)? = ask(&trio, leader, .write(signed), as: Self.ann) else {
      Issue.record("it was taken")
      return
    }
    #expect(error.code == .badRequest)
  }

  @Test("what the cluster does by itself goes on: leases end")
  func upkeep() {
    var (trio, leader, _) = closed()
    let put = Put(key: Bytes("a1".utf8), value: Bytes("x".utf8))
    let command = Command(.putFor(put, timeToLive: 1000)).encoded()[...]
    #expect(refusal(ask(&trio, leader, .write(command), as: Self.ann)) == nil)
    #expect(trio.stored(leader, "a1") == "x")
    trio.pass(.seconds(3))
    #expect(trio.stored(leader, "a1") == nil)
  }

  private func watch(_ trio: inout Trio, _ node: Int) {
    let query = WatchQuery(range: .prefix(Bytes("a".utf8)))
    let call = ClientCall(.watch(query), timeoutMilliseconds: 1000, caller: Self.ann)
    trio.step(node, .subscribe(call, tag: 7), .wantsNews(tag: 7))
  }

  private func end(of trio: Trio, _ node: Int) -> ClientError? {
    if case .end(let error)? = trio[node].news[7]?.last { error } else { nil }
  }

  @Test("a watch ends when its user may not read any more")
  func watches() {
    var (trio, leader, followers) = closed()
    watch(&trio, followers[0])
    change(&trio, leader, [.addRole("other")])
    #expect(end(of: trio, followers[0]) == nil)
    change(&trio, leader, [.revoke(role: "web", from: "ann")])
    #expect(end(of: trio, followers[0])?.code == .permissionDenied)
  }

  @Test("a node that is cut off ends watches and stale reads after ten seconds")
  func cutOff() {
    var (trio, _, followers) = closed()
    let node = followers[0]
    watch(&trio, node)
    trio.isolate(node)
    trio.pass(.seconds(9))
    #expect(end(of: trio, node) == nil)
    guard case .range? = ask(&trio, node, .get("a1", .stale), as: Self.ann) else {
      Issue.record("too early")
      return
    }
    trio.pass(.seconds(3))
    #expect(end(of: trio, node)?.code == .noQuorum)
    guard case .failed(let error)? = ask(&trio, node, .get("a1", .stale), as: Self.ann) else {
      Issue.record("a stale read")
      return
    }
    #expect(error.code == .noQuorum)
  }

  @Test("a leader that has not applied its log yet loses no caller, and lets no stranger operate")
  func earlyLeader() {
    var (trio, _, _) = closed()
    for number in 1...3 { trio.kill(number) }
    for number in 1...3 { trio.start(number) }
    // They wait in each node's queue, and are looked at as soon as it knows a leader.
    let tag: UInt64 = 1 << 50
    for number in 1...3 {
      for (place, request) in [ClientRequest.put("a\(number)", "x"), .takeSnapshot].enumerated() {
        let call = ClientCall(request, timeoutMilliseconds: 5000, caller: Self.ann)
        trio.step(number, .call(call, tag: tag + UInt64(place)))
      }
    }
    let leader = trio.elect()
    trio.pass(.milliseconds(300))
    #expect(trio.stored(leader, "a\(leader)") == "x")
    #expect(trio.error(leader, tag + 1)?.code == .permissionDenied)
  }

  @Test("what the leader proposes by itself counts, also when the cluster is closed on its way")
  func ownCommands() throws {
    var (trio, leader, _) = closed()
    change(&trio, leader, [.disable])
    let proposal = trio[leader].replica.state.ownProposal(.timePasses)
    #expect(proposal.payload == .command(Command(.timePasses, caller: .cluster).encoded()[...]))
  }
}
