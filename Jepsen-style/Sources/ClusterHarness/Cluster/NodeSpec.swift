/// The files and addresses of one node of a `ClusterLauncher`.
package struct NodeSpec: Sendable {
  package let id: Int
  package var data: String
  package var configurationFile: String
  /// The path of the log without `.log`, and of a daemon's PID file without `.pid`.
  package var stem: String
  package var client: String
  package var peer: String
  /// The address that the other members dial, if it is not `peer`.
  package var advertisedPeer: String?
  /// Further lines of the configuration file.
  package var settings = ""
  /// A command that execs the node, for example in a network namespace.
  package var commandPrefix: [String] = []

  package init(
    _ id: Int, data: String, configurationFile: String, stem: String, client: String, peer: String
  ) {
    (self.id, self.data, self.configurationFile, self.stem) = (id, data, configurationFile, stem)
    (self.client, self.peer) = (client, peer)
  }

  package var log: String { stem + ".log" }

  package func writeConfiguration() throws(HarnessError) {
    let text = """
      node:
        id: \(id)
        data: "\(data)"
      listen:
        client: "\(client)"
        peer: "\(peer)"

      """
    try TextFile.write(text + settings, to: configurationFile)
  }

  /// Deletes everything in a stopped node's data directory except the entry `name`.
  package func wipe(keeping name: String) {
    for entry in Directory.names(in: data) where entry != name {
      Directory.remove("\(data)/\(entry)")
    }
  }
}
