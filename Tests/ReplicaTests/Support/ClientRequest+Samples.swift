import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftTypes
import Replica

extension ClientRequest {
  static func put(_ key: String, _ value: String) -> ClientRequest {
    let put = Put(key: Array(key.utf8)[...], value: Array(value.utf8)[...])
    return .write(Command(.put(put)).encoded()[...])
  }

  static func get(
    _ key: String, _ consistency: Consistency = .linearizable
  ) -> ClientRequest {
    .read(RangeQuery(range: .key(Array(key.utf8)[...])), consistency)
  }
}

extension ClientReply {
  /// The first value of a range reply, or nil if the range is empty or the reply is of another
  /// kind.
  var value: String? {
    guard case .range(let range) = body, let item = range.items.first else { return nil }
    return String(decoding: item.value, as: UTF8.self)
  }
}

extension ReplicaTestCluster {
  /// Reads a key directly from a node's local store.
  func stored(_ number: Int, _ key: String) -> String? {
    let query = RangeQuery(range: .key(Array(key.utf8)[...]))
    guard let item = try? self[number].replica.store.read(query).items.first else { return nil }
    return String(decoding: item.value, as: UTF8.self)
  }

  /// A cluster with an elected leader and two followers.
  static func withLeader(
    level: FeatureLevel = .newest, _ change: (inout ReplicaSettings) -> Void = { _ in }
  ) -> (ReplicaTestCluster, leader: Int, followers: [Int]) {
    var replicas = ReplicaTestCluster(level: level, change)
    let leader = replicas.elect()
    replicas.advance(.milliseconds(100))
    return (replicas, leader, [1, 2, 3].filter { $0 != leader })
  }
}
