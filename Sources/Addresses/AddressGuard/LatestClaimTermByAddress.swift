import NetworkTypes
import RaftTypes

/// The latest term in which kvnode claimed each floating IP. For the VIP this is a Raft term, and
/// for a service address it is the assignment's ID. The table outlives kvnode's connections, so
/// that kvnode cannot reconnect and claim an address with an older term.
final class LatestClaimTermByAddress {
  private var newest: [IPAddress: (cluster: ClusterID, term: Term)] = [:]

  subscript(address: IPAddress) -> (cluster: ClusterID, term: Term)? {
    get { newest[address] }
    set { newest[address] = newValue }
  }
}
