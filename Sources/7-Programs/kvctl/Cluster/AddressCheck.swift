internal import KeyValueClient

/// Whether the addresses of a cluster on this machine are its own: another one that runs there
/// would answer in its place, and get its writes.
enum AddressCheck {
  /// Throws when somebody listens at an address of a cluster that is about to be created.
  static func beforeCreation(_ files: [NodeFile]) async throws(CommandFailure) {
    let places = files.flatMap { [$0.client, $0.peer] } + virtualAddress(of: files)
    try await refuse(
      places,
      "stop it, or give the new cluster other addresses (--client-base, --peer-base, "
        + "--vip); nothing was created")
  }

  /// Throws when somebody listens at the address of a node that does not run; its members would
  /// take that one for it.
  static func beforeStart(_ cluster: LocalCluster) async throws(CommandFailure) {
    var idle: [NodeFile] = []
    for node in cluster.nodes where try node.process() == nil { idle.append(node.file) }
    let isStopped = idle.count == cluster.nodes.count
    let places =
      idle.flatMap { [$0.client, $0.peer] } + (isStopped ? virtualAddress(of: idle) : [])
    try await refuse(
      places, "stop it first: \(cluster.directory) belongs at that address; nothing was started")
  }

  private static func virtualAddress(of files: [NodeFile]) -> [Endpoint] {
    files.first?.virtualAddress.map { [$0] } ?? []
  }

  private static func refuse(
    _ places: [Endpoint], _ advice: String
  ) async throws(CommandFailure) {
    for place in places {
      guard let owner = await PortOwner.obstacle(at: place) else { continue }
      throw CommandFailure("\(place) is taken by \(owner): \(advice)")
    }
  }
}
