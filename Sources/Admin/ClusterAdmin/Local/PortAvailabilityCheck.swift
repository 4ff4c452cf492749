package import AdminSupport
internal import ClusterBootstrap
internal import KeyValueClient
internal import NetworkTypes
package import NodeConfig

/// Checks that a local cluster's addresses are free. Otherwise, a different cluster listening there
/// would receive writes meant for this one.
package enum PortAvailabilityCheck {
  /// Throws if an address of a cluster that is about to be created is in use.
  package static func beforeCreation(_ files: [BasicNodeConfiguration], dialer: Dialer)
    async throws(CommandFailure)
  {
    let addresses = files.flatMap { [$0.client, $0.peer] } + virtualAddress(of: files)
    try await checkAreFree(
      addresses,
      "stop that process, or give the new cluster other addresses (--client-base, "
        + "--peer-base, --vip); nothing was created", dialer: dialer
    )
  }

  /// Throws if another process listens at a stopped node's address, because the other members would
  /// mistake that process for the node.
  static func beforeStart(_ cluster: LocalCluster, dialer: Dialer)
    async throws(CommandFailure)
  {
    var idle: [BasicNodeConfiguration] = []
    for node in cluster.nodes where try node.process() == nil { idle.append(node.file) }
    let isStopped = idle.count == cluster.nodes.count
    let addresses =
      idle.flatMap { [$0.client, $0.peer] } + (isStopped ? virtualAddress(of: idle) : [])
    try await checkAreFree(
      addresses,
      "stop it first: \(cluster.directory) is configured for that address; nothing was started",
      dialer: dialer)
  }

  private static func virtualAddress(of files: [BasicNodeConfiguration]) -> [HostPort] {
    files.first?.virtualAddress.map { [$0] } ?? []
  }

  static func checkAreFree(
    _ addresses: [HostPort], _ advice: String, dialer: Dialer
  ) async throws(CommandFailure) {
    for address in addresses {
      guard let owner = await PortOwner.describeListener(at: Endpoint(address), dialer: dialer)
      else {
        continue
      }
      throw CommandFailure("\(address) is already in use by \(owner): \(advice)")
    }
  }
}
