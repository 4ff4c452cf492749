/// The lowest limits of this process's cgroups and their ancestors, in v1 or v2 (cgroups(7)).
struct CgroupLimits {
  var read: (_ path: String) -> String? = KernelFile.read

  /// In bytes; nil without a limit.
  var memory: UInt64? {
    directories(of: "memory").compactMap { directory in
      numbers(directory, "memory.max").first ?? numbers(directory, "memory.limit_in_bytes").first
    }.min()
  }

  /// The use above which the kernel throttles the process, in bytes; nil without such a limit.
  var memoryHigh: UInt64? {
    directories(of: "memory").compactMap { numbers($0, "memory.high").first }.min()
  }

  /// The CPU quota in cores, rounded up; nil without a quota.
  var cores: Int? {
    directories(of: "cpu").compactMap { directory in
      let values = ["cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us"].flatMap {
        numbers(directory, $0)
      }
      // Without a quota, only the period is a number.
      guard values.count == 2, values[0] > 0, values[1] > 0 else { return nil }
      return Int(clamping: (values[0] - 1) / values[1] + 1)
    }.min()
  }

  private func numbers(_ directory: String, _ file: String) -> [UInt64] {
    let words = read("\(directory)/\(file)")?.split(whereSeparator: \.isWhitespace) ?? []
    return words.compactMap { UInt64($0) }
  }

  /// Includes every ancestor. In a container, the listed path may exist only on the host, and the
  /// container's own limit is at the root.
  private func directories(of controller: Substring) -> [String] {
    (read("/proc/self/cgroup") ?? "").split(separator: "\n").flatMap { line -> [String] in
      let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard parts.count == 3,
        parts[1].isEmpty || parts[1].split(separator: ",").contains(controller)
      else { return [] }
      let root = parts[1].isEmpty ? "/sys/fs/cgroup" : "/sys/fs/cgroup/\(controller)"
      let names = parts[2].split(separator: "/")
      return (0...names.count).map { ([root[...]] + names.prefix($0)).joined(separator: "/") }
    }
  }
}
