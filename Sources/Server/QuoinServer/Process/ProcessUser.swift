import Foundation
import Glibc

/// The user that the process runs as: root only as long as it takes to start the guard.
package enum ProcessUser {
  /// Starts the guard if one is needed, switches to `node.user`, and executes this binary again as
  /// that user. Returns if no switch is needed. Call it before anything is opened.
  package static func settle(_ configuration: NodeConfiguration, warn: (String) -> Void) throws {
    guard let name = configuration.user else { return }
    let user = try find(name).0
    guard geteuid() == 0 else {
      if geteuid() == user { return }
      throw StartFault.unusable(
        "node.user",
        reason: "only root can switch to user \(name); this process runs as user \(geteuid())")
    }
    do throws(StartFault) {
      try startGuard(configuration, for: user)
    } catch {
      // Without a guard the node still votes and stores data.
      warn("\(error); continuing without vipguard")
    }
    try become(name)
    // Every way back must be shut: capabilities(7), with setuid(2) leaving all three ids.
    if user != 0, setuid(0) == 0 {
      throw StartFault.unusable(
        "node.user", reason: "this process switched to \(name) but could still regain root")
    }
    if user != 0 { try startOver() }
  }

  /// Makes root the user that the node will run as, so that a check sees the files as it will.
  package static func impersonate(_ configuration: NodeConfiguration) throws {
    let owner = try? FileManager.default.attributesOfItem(atPath: configuration.data)[
      .ownerAccountName]
    guard geteuid() == 0, let name = configuration.user ?? owner as? String else { return }
    try become(name)
  }

  private static func become(_ name: String) throws(StartFault) {
    let (user, group) = try find(name)
    guard initgroups(name, group) == 0, setgid(group) == 0, setuid(user) == 0 else {
      throw StartFault.unusable(
        "node.user", reason: "cannot switch to user \(name): \(String(cString: strerror(errno)))")
    }
  }

  /// Throws unless the process runs as `node.user`. An embedded node cannot switch users.
  static func check(_ configuration: NodeConfiguration) throws(StartFault) {
    guard let name = configuration.user, try find(name).0 != geteuid() else { return }
    throw StartFault.unusable(
      "node.user",
      reason:
        "an embedded node cannot switch users; run the process as \(name), or remove node.user")
  }

  private static func startGuard(
    _ configuration: NodeConfiguration, for user: uid_t
  ) throws(StartFault) {
    let services = configuration.services
    if case .interface(_, _, let socket) = configuration.virtualAddress {
      try GuardProcess.ensure(at: socket, for: user, networks: services.networks)
    } else if !services.networks.isEmpty {
      try GuardProcess.ensure(at: services.guardSocket, for: user, networks: services.networks)
    }
  }

  /// The process's first thread has ended by now and would show root's id and capabilities for
  /// ever. exec(2) makes a new process of this thread alone.
  private static func startOver() throws(StartFault) {
    let words = CommandLine.arguments.map { strdup($0) } + [nil]
    // By its path, so that it keeps its name in ps(1).
    if let path = Executable.own { execv(path, words) }
    throw StartFault.unusable(
      "node.user", reason: "cannot re-execute kvnode: \(String(cString: strerror(errno)))")
  }

  private static func find(_ name: String) throws(StartFault) -> (uid_t, gid_t) {
    guard let entry = getpwnam(name)?.pointee else {
      throw StartFault.unusable(
        "node.user", reason: "user \(name) does not exist: see getent passwd")
    }
    return (entry.pw_uid, entry.pw_gid)
  }
}
