import Foundation
import Glibc
import NodeConfig
import RaftTypes

/// Where a node's data is: beside its file, unless that names another place. So a data directory
/// can be moved and copied with the file that lies in it.
enum DataDirectory {
  /// - Parameters:
  ///   - named: `node.data`, as the file has it.
  ///   - file: the configuration file.
  static func path(
    of node: NodeID, named: String?, in file: String?
  ) throws(ConfigurationFault) -> String {
    let folder = file.flatMap(folder)
    let own = folder.flatMap { holdsNode($0) ? $0 : nil }
    guard let named, !named.isEmpty else {
      // One that lost its data has its name yet, as `kvctl cluster init` gives it. A file in
      // /etc/quoin must not make that a data directory.
      let isNamed = folder?.hasSuffix("/n\(node.number)") ?? false
      guard let place = own ?? (isNamed ? folder : nil) else { throw .missing(.nodeData) }
      return place
    }
    // A file among a node's data that names another place was written before that was moved, or for
    // what it was copied from.
    guard let own, !isSame(own, named) else { return named }
    guard access(named, F_OK) == 0 else { return own }
    guard !holdsNode(named) else {
      throw .unusable(
        .nodeData, named,
        "a single directory, but the configuration file is in another node's data directory, "
          + "\(own); choose one with \(ConfigurationKey.nodeData.flag)")
    }
    return named
  }

  /// Absolute; nil when there is no such file.
  private static func folder(of file: String) -> String? {
    guard let path = realpath(file, nil) else { return nil }
    defer { free(path) }
    let whole = String(cString: path)
    return whole.lastIndex(of: "/").map { String(whole[..<$0]) }
  }

  private static func holdsNode(_ directory: String) -> Bool {
    access(directory + "/identity", F_OK) == 0
  }

  private static func isSame(_ one: String, _ other: String) -> Bool {
    guard let first = place(one), let second = place(other) else { return false }
    return first == second
  }

  /// What a directory is, whatever leads to it: its number and that of its file system.
  private static func place(_ directory: String) -> [UInt64]? {
    let path = URL(filePath: directory).resolvingSymlinksInPath().path
    let facts = try? FileManager.default.attributesOfItem(atPath: path)
    return facts.map { facts in
      [FileAttributeKey.systemFileNumber, .systemNumber].compactMap {
        (facts[$0] as? NSNumber)?.uint64Value
      }
    }
  }
}
