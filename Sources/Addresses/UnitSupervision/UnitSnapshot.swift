/// systemd's view of a managed unit and its *members*: the units that stop when it stops.
package struct UnitSnapshot: Hashable, Sendable {
  /// The managed unit, followed by its members.
  package var units: [UnitStatus]
  /// Why the unit cannot be started or tracked.
  package var rejection: String?
  /// Why the unit cannot be started, although it may keep running.
  package var obstacle: String?
  /// Why a stop may leave something behind that no kill removes, unless root has accepted that.
  package var warning: String?
  /// The sockets that must start with the unit. A connection to a standby makes its socket fail,
  /// because the service may not start there.
  package var sockets: [String] = []
  /// Why the request's job was not queued.
  package var jobError: String?
  /// systemd has yet to load the drop-ins that install the kill script and restrict the members.
  package var needsReload = false
  /// Whether a package manager is running. An upgrade may stop a unit and start it much later.
  package var isPackageManagerRunning = false

  package init(units: [UnitStatus], rejection: String? = nil) {
    (self.units, self.rejection) = (units, rejection)
  }
}
