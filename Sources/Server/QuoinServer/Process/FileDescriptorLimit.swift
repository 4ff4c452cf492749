import Glibc
import HTTPAPI

/// How many files and sockets this process may have open.
package enum FileDescriptorLimit {
  /// Descriptors reserved for the log, snapshots, peers, the runtime, and the connections above
  /// the connection limit.
  private static let reserved = 640
  /// The part of `reserved` without which a node cannot start.
  private static let minimum = 32
  /// Descriptors per I/O thread: three for its event loop, and three for each direction of its link
  /// to the replica thread.
  private static let descriptorsPerIOThread = 9

  /// Raises the soft limit to the hard limit. The usual 1024 exists for select(2) and is far too
  /// low for a node's connections.
  package static func raiseLimit() {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
    limit.rlim_cur = limit.rlim_max
    _ = setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
  }

  /// Grows the kernel's descriptor table to its final size, 256 KiB. Otherwise it doubles during
  /// the first burst of connections, and each time blocks every thread that opens a descriptor for
  /// an RCU grace period: 10 to 20 ms on a busy host.
  package static func growTable(for configuration: NodeConfiguration) {
    let limits = HTTPAPI.Limits()
    let needed =
      limits.connections + limits.lightUserConnections + reserved + configuration.ioThreads
      * descriptorsPerIOThread
    let highest = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, Int32(min(needed, limit ?? needed) - 1))
    if highest >= 0 { close(highest) }
  }

  /// Fails if the node would run out of descriptors while it starts its threads.
  package static func check(for configuration: NodeConfiguration) throws {
    let needed = minimum + configuration.ioThreads * descriptorsPerIOThread
    guard let limit, limit < needed else { return }
    throw StartError.unusable(
      "io.threads: \(configuration.ioThreads)",
      reason: "it needs an open-file limit of at least \(needed), not \(limit); lower it, or "
        + "raise the limit (ulimit -n, or LimitNOFILE in the systemd unit)")
  }

  /// The number of client connections that the limit allows, at least 64.
  static func forClients(ioThreads: Int) -> Int {
    limit.map { max(64, $0 - reserved - ioThreads * descriptorsPerIOThread) } ?? reserved
  }

  static var limit: Int? {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return nil }
    return Int(clamping: limit.rlim_cur)
  }

  /// The number of open file descriptors, or nil if /proc is unavailable.
  static var openCount: Int? {
    guard let directory = opendir("/proc/self/fd") else { return nil }
    defer { closedir(directory) }
    var entries = 0
    while readdir(directory) != nil { entries += 1 }
    // Do not count ".", ".." and the descriptor opened for this listing.
    return entries - 3
  }
}
