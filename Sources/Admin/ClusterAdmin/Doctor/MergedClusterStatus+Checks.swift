internal import AdminSupport
internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

extension MergedClusterStatus {
  /// Makes every running member test its host, all at once.
  package func runHostChecks(dialer: Dialer) async -> [Diagnosis.Observation] {
    let running = status.nodes.filter { $0.reachable || status.cutOff.contains($0.id) }
    let tasks = running.map { node in Task { await checks(of: node, dialer: dialer) } }
    var observations: [Diagnosis.Observation] = []
    for (node, task) in zip(running, tasks) {
      observations += await task.value.map { Diagnosis.Observation(node.id, $0) }
    }
    return observations
  }

  private func checks(of node: NodeStatus, dialer: Dialer) async -> [HostCheck] {
    func unchecked(_ cause: String) -> [HostCheck] {
      [HostCheck("host", "was not checked: \(cause)", failure: .notChecked)]
    }
    guard
      let endpoint = await endpoint(of: node.id, within: Limits.nodeIdentifyTimeout, dialer: dialer)
    else { return unchecked("kvctl does not reach it at \(node.clientAddress)") }
    let client = dialer.client(endpoint, within: Limits.hostChecks)
    defer { client.close() }
    do {
      let age = node.details?.backupAgeSeconds.map { NumberFormat.age(milliseconds: $0 &* 1000) }
      return try await client.hostChecks()
        + (age.map { [HostCheck("backup", "wrote its last backup snapshot \($0) ago")] } ?? [])
    } catch {
      guard error.cause == .unknownRoute else { return unchecked(error.message) }
      return [.note("host", "runs a release that cannot test its disk and network")]
    }
  }
}
