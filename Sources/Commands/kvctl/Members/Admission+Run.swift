internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import NodeConfig
internal import RaftTypes

extension Admission {
  func run(
    _ connection: ConnectionOptions, _ waiting: WaitingOptions, _ format: OutputFormat,
    dialer: Dialer
  ) async throws {
    // First, because it decides whether the new node is asked over TLS.
    let client = try connection.client(dialer: dialer)
    let found = try await identify(within: connection.timeout.duration, dialer: dialer)
    try await add(found, to: client)
    try await waiting.arrive(node, as: aim == .learner ? .learner : .voter, client, format)
  }

  /// Makes this machine's new node a voter.
  static func admit(_ file: NodeFile, _ connection: ConnectionOptions, dialer: Dialer) async throws
  {
    try await Admission(
      node: NodeID(file.id), peer: "\(file.peer)", client: "\(file.client)", aim: .voter
    ).run(connection, WaitingOptions.parse([]), .simple, dialer: dialer)
  }
}
