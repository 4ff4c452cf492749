internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import NodeConfig
internal import RaftTypes

extension MemberAdmission {
  func run(
    _ connection: ConnectionOptions, _ waiting: MembershipWaitOptions, _ format: OutputFormat,
    dialer: Dialer
  ) async throws {
    // Create the client first, because that determines whether the new node is contacted over TLS.
    let client = try connection.client(dialer: dialer)
    let found = try await identify(within: connection.timeout.duration, dialer: dialer)
    try await add(found, to: client)
    try await waiting.waitForMember(
      node, as: targetRole == .learner ? .learner : .voter, client, format)
  }

  /// Makes this machine's new node a voter.
  static func admit(
    _ file: BasicNodeConfiguration, _ connection: ConnectionOptions, _ format: OutputFormat,
    dialer: Dialer
  )
    async throws
  {
    try await MemberAdmission(
      node: NodeID(file.id), peer: "\(file.peer)", client: "\(file.client)", targetRole: .voter
    ).run(connection, MembershipWaitOptions.parse([]), format, dialer: dialer)
  }
}
