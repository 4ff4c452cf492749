import Glibc

/// Memory statistics of this process, its cgroup and the host.
enum MemoryUsage {
  /// Resident bytes that are not file-backed, or nil if /proc is unavailable.
  static var used: UInt64? { sizes.map { $0.resident - $0.files } }

  /// The virtual, resident and file-backed resident sizes, in bytes.
  static var sizes: (virtual: UInt64, resident: UInt64, files: UInt64)? {
    let pages = read("/proc/self/statm")?.split(separator: " ").prefix(3).compactMap { UInt64($0) }
    guard let pages, pages.count == 3, pages[1] >= pages[2] else { return nil }
    let size = UInt64(sysconf(Int32(_SC_PAGESIZE)))
    return (pages[0] * size, pages[1] * size, pages[2] * size)
  }

  /// The host's memory or the cgroup limit, whichever is lower.
  static var total: UInt64 { min(meminfo("MemTotal:") ?? .max, cgroupLimit ?? .max) }

  /// The host memory available without swapping.
  static var available: UInt64? { meminfo("MemAvailable:") }

  private static func meminfo(_ name: String) -> UInt64? {
    let line = read("/proc/meminfo")?.split(separator: "\n").first { $0.hasPrefix(name) }
    return line?.split(separator: " ").dropFirst().first.flatMap { UInt64($0) }.map { $0 << 10 }
  }

  /// The lowest memory limit of the process's cgroups and their ancestors (cgroups(7)), if any.
  private static var cgroupLimit: UInt64? {
    let own = read("/proc/self/cgroup")?.split(separator: "\n") ?? []
    var limits: [UInt64] = []
    for line in own {
      let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard parts.count == 3 else { continue }
      let (root, file): (String, String)
      if parts[1].isEmpty {
        (root, file) = ("/sys/fs/cgroup", "memory.max")
      } else if parts[1].split(separator: ",").contains("memory") {
        (root, file) = ("/sys/fs/cgroup/memory", "memory.limit_in_bytes")
      } else {
        continue
      }
      // Check every ancestor up to the cgroup root. In a container, the listed path may exist only
      // on the host, and the container's own limit is at the root.
      var path = parts[2][...]
      while true {
        let text = read("\(root)\(path == "/" ? "" : path)/\(file)")
        if let limit = text.flatMap({ UInt64($0.prefix { $0.isNumber }) }) { limits.append(limit) }
        guard let slash = path.lastIndex(of: "/"), path != "/", !path.isEmpty else { break }
        path = path[..<slash]
      }
    }
    return limits.min()
  }

  /// Reads up to 4 KiB of a /proc or /sys file.
  private static func read(_ path: String) -> String? {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return nil }
    defer { close(file) }
    let text = String(unsafeUninitializedCapacity: 4096) {
      max(0, Glibc.read(file, $0.baseAddress, $0.count))
    }
    return text.isEmpty ? nil : text
  }
}
