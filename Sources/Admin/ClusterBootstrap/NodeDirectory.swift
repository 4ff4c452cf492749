internal import Certificates
internal import NodeConfig

/// What the names in a node's directory mean.
enum NodeDirectory {
  /// Whether a directory that holds only such names holds no data: who runs there, certificates,
  /// what a file system keeps in its root, and data that never took its place.
  static func isNothing(_ name: String) -> Bool {
    ["lock", CertificateFolder.name, fileSystemsOwn].contains(name) || isPreparation(name)
  }

  /// Whether kvnode or kvctl made it.
  static func isOurs(_ name: String) -> Bool {
    let names = [
      "identity", "identity.partial", "ballot", "reserve", "wal", "snapshots", NodeFile.name,
      "kvnode.log", "addresses", "users-sign-in", "founding", "claims", "epochs", "epochs.partial",
      "shutdown", "shutdown.partial",
    ]
    return isNothing(name) || names.contains(name) || name.hasPrefix("before-epoch-")
  }

  /// Made by mkfs in the root of ext2 to ext4, for fsck.
  static let fileSystemsOwn = "lost+found"

  /// Where `EpochChange` prepares data.
  static func isPreparation(_ name: String) -> Bool {
    name.hasPrefix("epoch-") && name.hasSuffix(".new")
  }
}
