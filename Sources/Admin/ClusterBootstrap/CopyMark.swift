package import AdminSupport
internal import DurableFiles

/// Marks a data directory as part of a copy of a cluster whose original may still exist. Its node
/// claims no address, and leaves the original's backups alone (decision 98).
package enum CopyMark {
  package static let name = "addresses-disabled"

  /// `kvctl address enable` sets this key to the cluster's ID, and each node that applies the write
  /// removes its mark. A later copy has another ID, so the key does not enable that one.
  package static let enablingKey = "quoin/addresses-enabled"

  package static let notice =
    "this is a copy, so its service addresses, VIP and backup.command are disabled; once the "
    + "original is gone for good, run kvctl address enable"

  /// The marker file of a node that has joined but does not yet know whether its cluster is a copy.
  package static let undecided = "addresses-undecided"

  package static func exists(_ mark: String = name, in data: String) throws(CommandFailure) -> Bool
  {
    try Paths.exists("\(data)/\(mark)")
  }

  package static func set(_ isSet: Bool, _ mark: String = name, in data: String)
    throws(CommandFailure)
  {
    let path = "\(data)/\(mark)"
    do throws(DurableFileError) {
      guard isSet else {
        _ = try DurableFile.remove(path)
        return
      }
      try DurableFile.makeDirectory(data, mode: 0o700)
      try DurableFile.write((mark == name ? "\(notice)\n" : "").utf8, to: path, mode: 0o644)
    } catch {
      throw CommandFailure(error.description)
    }
  }
}
