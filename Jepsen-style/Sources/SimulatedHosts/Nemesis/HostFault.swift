/// What other software, an operator or bad luck does to a host.
package enum HostFault: CaseIterable, Hashable, Sendable {
  // Firewalls.
  case flushRuleset, flushARPFamily, flushInetFamily, reloadRuleset, dropForwarded
  // Sysctls.
  case disableForwarding, ignoreARP, disableIPv6
  // Network managers.
  case renameLink, recreateLink, changeHardwareAddress, loseCarrier
  case removeOwnAddresses, removeManagedAddresses, relabelAddresses
  // The kernel's interfaces.
  case failQueries, failChanges, loseEvents
  // Quoin's daemons. Only `restartGuard` and `hangGuardUntilWatchdog` assume that systemd runs it.
  case killGuard, restartGuard, hangGuard, hangGuardUntilWatchdog, killSupervisor, hangSupervisor
  // systemd and the services.
  case reexecuteSystemd, restartUnit, stopUnit, crashUnit, hangUnit, slowStops, unkillableUnit
  case loseBackends, loseReturnPath
  // The clients' path. Only other hosts' probes can show the first two.
  case wrongVLAN, dropClients, loseDefaultRoute
}
