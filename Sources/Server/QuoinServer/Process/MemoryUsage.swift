import Glibc

/// Memory statistics of this process, its cgroup and the host.
enum MemoryUsage {
  /// Resident bytes that are not file-backed, or nil if /proc is unavailable.
  static var used: UInt64? { sizes.map { $0.resident - $0.files } }

  /// The virtual, resident and file-backed resident sizes, in bytes.
  static var sizes: (virtual: UInt64, resident: UInt64, files: UInt64)? {
    let pages = KernelFile.read("/proc/self/statm")?.split(separator: " ").prefix(3).compactMap {
      UInt64($0)
    }
    guard let pages, pages.count == 3, pages[1] >= pages[2] else { return nil }
    let size = UInt64(sysconf(Int32(_SC_PAGESIZE)))
    return (pages[0] * size, pages[1] * size, pages[2] * size)
  }

  /// The host's memory or the cgroup limit, whichever is lower.
  static func total(in cgroup: CgroupLimits) -> UInt64 {
    min(meminfo("MemTotal:", cgroup.read) ?? .max, cgroup.memory ?? .max)
  }

  /// The host memory available without swapping.
  static var available: UInt64? { meminfo("MemAvailable:", KernelFile.read) }

  private static func meminfo(_ name: String, _ read: (String) -> String?) -> UInt64? {
    let line = read("/proc/meminfo")?.split(separator: "\n").first { $0.hasPrefix(name) }
    return line?.split(separator: " ").dropFirst().first.flatMap { UInt64($0) }.map { $0 << 10 }
  }
}
