internal import Glibc

/// Private mount and network namespaces, so that a run leaves no mounts or links behind even if the
/// harness crashes.
package enum NamespaceSandbox {
  private static let markerVariable = "QUOIN_LIVE_WORLD"

  package static var isAvailable: Bool { geteuid() == 0 }

  /// Whether this process runs inside the sandbox.
  package static var isInside: Bool { getenv(markerVariable) != nil }

  /// Re-executes this program with the same arguments inside a new sandbox. Returns only if it is
  /// already inside or a sandbox is unavailable.
  ///
  /// - Parameter network: Whether to isolate the network in addition to the mounts.
  package static func enter(network: Bool) throws(HarnessError) {
    guard !isInside, isAvailable, ExternalCommand.exists("unshare") else { return }
    guard let program = ExecutablePaths.ownPath else { throw HarnessError("/proc is not mounted") }
    let arguments =
      ["unshare", "--mount", "--propagation", "private"] + (network ? ["--net"] : [])
      + ["--", program] + CommandLine.arguments.dropFirst()
    var argv: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) }
    argv.append(nil)
    setenv(markerVariable, "1", 1)
    execvp("unshare", argv)
    throw TextFile.failure("exec", "unshare")
  }
}
