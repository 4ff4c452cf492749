package import Glibc

// Simulates a container with a PID namespace in which the program is PID 1.
extension ChildProcess {
  /// The command prefix that runs a program in a new PID namespace.
  package static let containerPrefix = [
    "unshare", "--pid", "--fork", "--kill-child", "--mount-proc",
  ]

  /// The reason why PID namespaces cannot be used, or nil if they can.
  package static var containerUnavailableReason: String? {
    geteuid() == 0 && ExternalCommand.exists("unshare")
      ? nil : "only root may make namespaces of processes, with unshare (Debian: util-linux)"
  }

  /// The host PID of the container's init process, or nil if there is no container.
  var containerInitPID: pid_t? {
    guard TextFile.read("/proc/\(pid)/comm") == "unshare\n" else { return nil }
    let children = TextFile.read("/proc/\(pid)/task/\(pid)/children").split(separator: " ")
    return children.first.flatMap { pid_t($0) }
  }

  /// The program's PID as seen inside its own namespace.
  package var namespacePID: pid_t? {
    let status = TextFile.read("/proc/\(containerInitPID ?? pid)/status")
    let line = status.split(separator: "\n").first { $0.hasPrefix("NSpid:") }
    return line?.split(whereSeparator: \.isWhitespace).last.flatMap { pid_t($0) }
  }
}
