internal import Certificates
internal import DurableFiles
import NameResolution
internal import NodeConfig

/// Classifies the entries of a node's directory by name.
enum NodeDirectory {
  /// Whether the entry does not count as node data: the lock file, certificates, `lost+found`, a
  /// `CopyMark`, saved host names, an unfinished configuration file, or staged data that was never
  /// activated.
  static func isNonData(_ name: String) -> Bool {
    ["lock", CertificateDirectory.name, lostAndFound].contains(name) || isStaging(name)
      || [CopyMark.name, CopyMark.undecided, NameResolver.savedFile].contains(where: name.hasPrefix)
      || name == BasicNodeConfiguration.name + DurableFile.partialSuffix
  }

  /// Whether kvnode or kvctl creates an entry with this name.
  static func isKnownEntry(_ name: String) -> Bool {
    let names = [
      "identity", "identity.partial", "ballot", "reserve", "wal", "snapshots",
      BasicNodeConfiguration.name,
      "kvnode.log", "addresses", "users-sign-in", "founding", "claims", "epochs", "epochs.partial",
      "shutdown", "shutdown.partial", "users-sign-in.partial",
    ]
    return isNonData(name) || names.contains(name) || name.hasPrefix("before-epoch-")
  }

  /// The directory that mkfs creates for fsck at the root of an ext2, ext3 or ext4 file system.
  static let lostAndFound = "lost+found"

  /// Whether the entry is a temporary directory in which `RecoveryEpochMigration` prepares the data
  /// for a new recovery epoch (the cluster's generation after a disaster recovery).
  static func isStaging(_ name: String) -> Bool {
    name.hasPrefix("epoch-") && name.hasSuffix(".new")
  }
}
