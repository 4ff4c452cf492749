import ClientProtocol
import Determinism
import KeyValueClient
import KeyValueStore
import RaftTypes

@testable import ClusterManifest

/// A cluster whose state passes through a real store after each change.
struct StoredCluster {
  var state: ClusterState

  init(_ file: String = "addresses: []") throws {
    state = ClusterState(
      status: ClusterStatus(
        cluster: ClusterID(1, epoch: 0), term: Term(1), leader: nil, revision: Revision(1),
        vip: VirtualAddressStatus(address: "10.9.9.9:7379", holder: nil), nodes: [], canLose: 0))
    try apply(file)
  }

  var dump: String { state.yamlLines.map { $0 + "\n" }.joined() }

  func plan(_ file: String, prunes: Bool = false) throws(ManifestError) -> ApplyPlan {
    try ApplyPlan(Manifest(parsing: Bytes(file.utf8)), on: state, prunes: prunes)
  }

  func errors(_ file: String, prunes: Bool = false) -> String {
    do { _ = try plan(file, prunes: prunes) } catch {
      return error.lines(file: "f").joined(separator: "\n")
    }
    return ""
  }

  /// - Returns: The summaries of the steps.
  @discardableResult
  mutating func apply(_ file: String, prunes: Bool = false, stoppingAfter count: Int = .max) throws
    -> [String]
  {
    let steps = try plan(file, prunes: prunes).steps.prefix(count)
    try run(steps)
    return steps.map(\.summary)
  }

  mutating func run(_ steps: ArraySlice<ApplyStep>) throws {
    var scratch = ScratchStore(state)
    for step in steps { try scratch.apply(step) }
    let view = scratch.store.auth(for: nil)
    state.addresses = scratch.store.services.entries.values.map { .init($0.service) }
    var quotas = state.quotas
    for case .quota(let quota, _) in steps.map(\.operation) {
      quotas.removeAll { $0.quota.prefix == quota.prefix }
      if !quota.isUnlimited { quotas.append(QuotaUsage(quota, size: 100, keys: 1)) }
    }
    state.quotas = quotas
    (state.roles, state.users) = (view.roles, view.users.map { ($0.name, $0.roles) })
  }
}
