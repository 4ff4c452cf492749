import FoundationEssentials
import Glibc
import NodeConfig
import PosixStorage

/// Switches the process from root to `node.user`. Root privileges are kept only long enough to
/// start the vipguard helper.
package enum RootPrivilegeDropper {
  /// Starts the vipguard helper if it is needed, switches to `node.user`, and re-executes this
  /// binary as that user. Returns only if no user switch is needed. Call this before opening any
  /// file or socket.
  package static func dropPrivileges(_ configuration: NodeConfiguration, warn: (String) -> Void)
    throws
  {
    guard let name = configuration.user else { return }
    let user = try find(name).0
    guard geteuid() == 0 else {
      if geteuid() == user { return }
      throw StartError.unusable(
        "node.user",
        reason: "only root can switch to user \(name); this process runs as user \(geteuid())")
    }
    warnIfConfigurationIsWritable(by: user, warn)
    do throws(StartError) {
      try startGuard(configuration, for: user, warn: warn)
    } catch {
      // Only warn: without the vipguard helper the node cannot hold addresses, but it still votes
      // and stores data.
      warn("\(error); continuing without vipguard")
    }
    try switchUser(name)
    // Verify that root cannot be regained (capabilities(7)): setuid(2) must have changed all three
    // user IDs.
    if user != 0, setuid(0) == 0 {
      throw StartError.unusable(
        "node.user", reason: "this process switched to \(name) but could still regain root")
    }
    if user != 0 { try reexecute() }
  }

  /// If running as root, switches to the node's user, so that configuration checks have the same
  /// file access as the running node would.
  package static func impersonate(_ configuration: NodeConfiguration) throws {
    let owner = try? FileManager.default.attributesOfItem(atPath: configuration.data)[
      .ownerAccountName]
    guard geteuid() == 0, let name = configuration.user ?? owner as? String else { return }
    try switchUser(name)
  }

  private static func switchUser(_ name: String) throws(StartError) {
    let (user, group) = try find(name)
    guard initgroups(name, group) == 0, setgid(group) == 0, setuid(user) == 0 else {
      throw StartError.unusable(
        "node.user", reason: "cannot switch to user \(name): \(String(cString: strerror(errno)))")
    }
  }

  /// Throws unless the process runs as `node.user`. An embedded node cannot switch users.
  static func check(_ configuration: NodeConfiguration) throws(StartError) {
    guard let name = configuration.user, try find(name).0 != geteuid() else { return }
    throw StartError.unusable(
      "node.user",
      reason:
        "an embedded node cannot switch users; run the process as \(name), or remove node.user")
  }

  private static func startGuard(
    _ configuration: NodeConfiguration, for user: uid_t, warn: (String) -> Void
  ) throws(StartError) {
    let services = configuration.services
    if case .interface(let binding, _, let socket) = configuration.virtualAddress {
      try VIPGuardLauncher.ensureRunning(
        at: socket, for: user, networks: services.networks, vips: binding.addresses, warn: warn)
    } else if !services.networks.isEmpty {
      try VIPGuardLauncher.ensureRunning(
        at: services.guardSocket, for: user, networks: services.networks, vips: [], warn: warn)
    }
  }

  /// Only warns. Refusing to start would protect nothing, because whoever can change the
  /// configuration file can also remove `node.user` from it.
  private static func warnIfConfigurationIsWritable(by user: uid_t, _ warn: (String) -> Void) {
    guard user != 0, let file = try? NodeCommandLine(CommandLine.arguments).file,
      let writable = PathPermissions.componentWritable(by: user, in: file)
    else { return }
    warn(
      "root takes node.user and vipguard's limits from \(file), but \(writable) is writable "
        + "without root; keep the file where only root can change it")
  }

  /// Re-executes kvnode after dropping privileges. The initial thread has already exited, so
  /// setuid(2) does not update it, and /proc would keep showing root's ID and capabilities for the
  /// process. exec(2) discards that thread.
  private static func reexecute() throws(StartError) {
    let arguments = CommandLine.arguments.map { strdup($0) } + [nil]
    // Use the resolved path, so that the process keeps its name in ps(1).
    if let path = ExecutableLocator.currentPath { execv(path, arguments) }
    throw StartError.unusable(
      "node.user", reason: "cannot re-execute kvnode: \(String(cString: strerror(errno)))")
  }

  private static func find(_ name: String) throws(StartError) -> (uid_t, gid_t) {
    guard let entry = getpwnam(name)?.pointee else {
      throw StartError.unusable(
        "node.user", reason: "user \(name) does not exist: see getent passwd")
    }
    return (entry.pw_uid, entry.pw_gid)
  }
}
