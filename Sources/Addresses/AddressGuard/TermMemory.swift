import NetworkTypes
import RaftTypes

/// The newest term in which each address was claimed, for as long as this process runs: a node that
/// connects again cannot go back behind it.
final class TermMemory {
  private var newest: [IPAddress: (cluster: ClusterID, term: Term)] = [:]

  subscript(address: IPAddress) -> (cluster: ClusterID, term: Term)? {
    get { newest[address] }
    set { newest[address] = newValue }
  }
}
