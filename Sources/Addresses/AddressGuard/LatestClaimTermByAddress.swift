import NetworkTypes
import RaftTypes

/// The latest Raft term in which kvnode claimed each floating IP. The table outlives kvnode's
/// connections, so that kvnode cannot reconnect and claim an address with an older term.
final class LatestClaimTermByAddress {
  private var newest: [IPAddress: (cluster: ClusterID, term: Term)] = [:]

  subscript(address: IPAddress) -> (cluster: ClusterID, term: Term)? {
    get { newest[address] }
    set { newest[address] = newValue }
  }
}
