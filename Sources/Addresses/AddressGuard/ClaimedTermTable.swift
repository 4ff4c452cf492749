import NetworkTypes
import RaftTypes

/// The latest term in which each address was claimed. It outlives connections, so that a
/// reconnecting node cannot claim an older term.
final class ClaimedTermTable {
  private var newest: [IPAddress: (cluster: ClusterID, term: Term)] = [:]

  subscript(address: IPAddress) -> (cluster: ClusterID, term: Term)? {
    get { newest[address] }
    set { newest[address] = newValue }
  }
}
