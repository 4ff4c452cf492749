internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterBootstrap
internal import ClusterHealth
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct AddressEnableCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "enable", abstract: "Let a restored copy of a cluster claim its addresses.",
    discussion: """
      A cluster that was restored with --new-cluster, or beside running nodes, holds no service \
      address and no VIP, and does not run backup.command. Run this once the original cluster is \
      gone for good, or after removing the addresses that it still uses.

      All nodes reload their data at once, so requests fail until they have elected a leader. A \
      stopped node follows when it has caught up. Waits up to --timeout for the others.

      Examples:
        kvctl address enable
      """)

  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let before = try await client.status()
    guard before.isCopy else {
      return try output.print(["no reachable node is a disabled copy; nothing was changed"]) {
        $0.member("changed", false)
      }
    }
    try await client.put(CopyMark.enablingKey, "\(before.cluster)", ifUnknown: .sendAgain)
    let running = before.nodes.filter(\.reachable).map(\.id)
    let deadline = ContinuousClock.now + connection.timeout.duration
    while ContinuousClock.now < deadline {
      if let status = try? await client.status(), !status.isCopy, status.leader != nil,
        status.nodes.allSatisfy({ $0.reachable || !running.contains($0.id) })
      {
        return try output.print { $0.member("changed", true) }
      }
      try await Task.sleep(for: .milliseconds(100))
    }
    throw CommandFailure(
      "the addresses are enabled, but not all nodes have reloaded their data yet; see kvctl status")
  }
}
