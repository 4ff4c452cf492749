package import AdminSupport
package import NodeConfig
internal import PosixStorage
internal import WriteAheadLog

/// Records that `kvctl setup` has made this machine a node. The file is next to node.yaml, so it is
/// present even if the data volume is lost or not mounted (decision 98).
///
/// Such a machine helps to create a cluster only while its data directory has a permit file. The
/// node consumes the permit when it formats the directory, so it never needs to write this record.
package struct MembershipRecord: Equatable, Sendable {
  /// The first line of a configuration file that `kvctl setup` has created.
  package static let configurationHeader =
    "# This node's settings: see /usr/share/doc/quoin/reference/CONFIGURATION.md."

  package let node: UInt64
  package let data: String
  /// The value of `cluster.restore` at the last setup, or empty. Setup permits another restore only
  /// if the value has changed.
  package let restore: String

  package static func path(beside configuration: String) -> String { configuration + ".membership" }

  /// The record of the node that `file` describes. Nil without `node.id` and `node.data`.
  package init?(of file: ConfigurationFile) {
    guard let node = file[.nodeID].flatMap({ UInt64($0) }), let data = file[.nodeData] else {
      return nil
    }
    (self.node, self.data, restore) = (node, data, file[.clusterRestore] ?? "")
  }

  /// Returns nil if the machine has never been set up. Releases up to 0.4.0 wrote no record, so a
  /// configuration that their `setup` has written stands in for it.
  package static func read(beside configuration: String) throws(CommandFailure) -> Self? {
    let path = path(beside: configuration)
    if try Paths.exists(path) {
      guard let record = Self(of: try LocalCluster.configuration(at: path)) else {
        throw CommandFailure("\(path) lacks node.id or node.data; delete it, and run kvctl setup")
      }
      return record
    }
    // The caller reads the configuration itself, and reports its errors.
    guard let file = try? ConfigurationFile(path: configuration) else { return nil }
    let secret = try Paths.absolute(configuration + "/../secret")
    let isFromSetup =
      file.text.hasPrefix(configurationHeader)
      || file[.clusterSecret] == secret && file[.nodeName] != nil
    return isFromSetup ? Self(of: file) : nil
  }

  package var text: String {
    let header = "# Written by kvctl setup. This machine founds no other cluster without --reset.\n"
    let file = try? ConfigurationFile(text: header + "node.id: \(node)\n")
    return file?.merging([(.nodeData, data), (.clusterRestore, restore)])?.text ?? header
  }

  /// The path of the file that permits the node to create a cluster. It is the node's bootstrap
  /// state file, which setup creates empty.
  package static func permit(in data: String) -> String { data + "/founding" }

  package static func permitFounding(in data: String) throws(CommandFailure) {
    let files = PosixFileSystem(root: data)
    do {
      try files.makeRoot()
      try BootstrapStateFile.write([], to: files)
    } catch {
      throw CommandFailure("cannot create \(permit(in: data)): \(error)")
    }
  }

  /// Why no cluster is founded, and what the operator can do.
  package var explanation: String {
    "this machine was set up as node \(node), but \(data) has no data, so it founds no new "
      + "cluster. If its volume is not mounted, mount it. If all nodes have lost their data, stop "
      + "them, and run kvctl setup with --restore, or with --reset to start empty"
  }
}
