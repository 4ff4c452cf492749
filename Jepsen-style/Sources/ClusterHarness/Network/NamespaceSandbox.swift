internal import Glibc

/// Private mount and network namespaces, so that runs can share a machine and leave no mounts,
/// links or namespace names behind, even if the harness crashes.
package enum NamespaceSandbox {
  private static let markerVariable = "QUOIN_LIVE_WORLD"
  private static let mountNames = "mkdir -p /run/netns; mount -t tmpfs netns /run/netns"

  /// Whether this process runs inside the sandbox.
  package static var isInside: Bool { getenv(markerVariable) != nil }

  /// The command prefix that runs a program with its own /run/netns, and kills the daemons that it
  /// leaves. The shell stays as PID 1, to reap them.
  package static let commandPrefix =
    ChildProcess.containerPrefix + ["sh", "-ec", mountNames + #"; "$@"; exit"#, "sh"]

  /// Re-executes this program with the same arguments inside a new sandbox. Returns only if it is
  /// already inside or a sandbox is unavailable.
  ///
  /// - Parameter network: Whether to isolate the network in addition to the mounts.
  package static func enter(network: Bool) throws(HarnessError) {
    guard !isInside, geteuid() == 0, ExternalCommand.exists("unshare") else { return }
    setenv(markerVariable, "1", 1)
    try ExternalCommand.reexecute(
      under: ["unshare", "--mount", "--propagation", "private"]
        + (network ? ["--net", "sh", "-ec", mountNames + #"; exec "$@""#, "sh"] : []))
  }
}
