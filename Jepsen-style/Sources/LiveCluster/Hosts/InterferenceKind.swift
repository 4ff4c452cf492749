/// What other software, or a failure, does to a host.
package enum InterferenceKind: String, CaseIterable, Sendable {
  case flushRules = "flush-rules"
  case flushFamily = "flush-family"
  case loadSavedRules = "load-saved-rules"
  case dropForwarded = "drop-forwarded"
  case sysctl
  case renameLink = "rename-link"
  case recreateLink = "recreate-link"
  case relabel
  case changeMAC = "change-mac"
  case removeAddress = "remove-address"
  case backendNetwork = "backend-network"
  case backendMAC = "backend-mac"
  case dropPath = "drop-path"
  case defaultRoute = "default-route"
  case foreignNAT = "foreign-nat"
  case hangGuard = "hang-guard"
  case hangService = "hang-service"
  case killHolder = "kill-holder"
  case reexecSystemd = "reexec-systemd"
  case slowStop = "slow-stop"
  case restartUnit = "restart-unit"

  package var needsSystemd: Bool { [.reexecSystemd, .slowStop, .restartUnit].contains(self) }

  /// Whether only other members' probes can show the fault.
  package var needsProbes: Bool { self == .dropPath }

  /// The addresses whose holder or standby is a useful victim.
  var targets: [TestAddress] {
    if needsSystemd { return [.unit] }
    if self == .hangService { return [.plain, .unit] }
    if self == .dropForwarded { return [.tcpBalancer, .udpBalancer, .site, .directIPv4] }
    if self == .foreignNAT { return [.tcpBalancer, .site] }
    if self == .backendNetwork { return [.site] }
    if self == .backendMAC { return [.directIPv4, .directIPv6] }
    return TestAddress.allCases.filter { $0.primary == $0 }
  }
}
