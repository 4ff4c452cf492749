/// The paths shared by kvnode, systemd and the holder process of a managed unit.
package enum ManagedUnitPaths {
  private static let directory = "/run/quoin-units"

  /// The socket at which systemd starts the unit's holder.
  package static func path(of unit: String) -> String { "\(directory)/\(unit).sock" }

  /// The file without which the unit does not start.
  package static func permit(of unit: String) -> String { "\(directory)/\(unit).held" }
}
