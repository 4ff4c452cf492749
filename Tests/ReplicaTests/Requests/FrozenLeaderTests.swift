import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Requests that were forwarded to a frozen leader")
struct FrozenLeaderTests {
  private let cluster = APITestCluster()

  /// Isolates the leader, submits a request with a 30 s timeout, and returns any response within 3
  /// s.
  private func response(to request: ClientRequest) -> ClientReply.Body? {
    cluster.replicas.isolate(cluster.leader)
    var body: ClientReply.Body?
    cluster.context(at: cluster.follower, timeout: 30).submit(request) { body = $0.body }
    cluster.advance(.seconds(3))
    return body
  }

  @Test("a write goes to the new leader, with its caller")
  func trackedWrite() throws {
    let body = try #require(response(to: .write(Command(.put("a")).encoded()[...])))
    #expect(try body.result().outcome == .put(previous: nil))
  }

  @Test("a renewal goes to the new leader")
  func renewal() throws {
    let renewal = Command(.lease(.renew([cluster.grant(1)])))
    let body = try #require(response(to: .write(renewal.encoded()[...])))
    #expect(try body.result().outcome == .renewed([600_000]))
  }

  @Test(
    "a read goes to the new leader",
    arguments: [
      ClientRequest.membership, .services(.overview),
      .read(RangeQuery(range: .key(Bytes("a".utf8))), .linearizable),
    ])
  func read(_ request: ClientRequest) throws {
    if case .failed(let error) = try #require(response(to: request)) { throw error }
  }
}
