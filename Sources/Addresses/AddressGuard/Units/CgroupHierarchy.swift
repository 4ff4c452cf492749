import Glibc

/// The cgroup hierarchy in which systemd tracks processes: unified, hybrid or legacy.
struct CgroupHierarchy {
  let mount: String
  /// The cgroup of systemd's root slice.
  let root: String

  /// Finds the hierarchy by looking for systemd itself in it. In a wrong directory, every unit
  /// would appear to have no processes.
  static func find() throws(SystemError) -> CgroupHierarchy? {
    let scope = "/init.scope"
    for path in try cgroups(of: 1) where path.hasSuffix(scope) {
      for mount in ["/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"] {
        let hierarchy = CgroupHierarchy(mount: mount, root: String(path.dropLast(scope.count)))
        if try hierarchy.processes(in: path).contains(1) { return hierarchy }
      }
    }
    return nil
  }

  /// The cgroups in which systemd tracks a process. Empty if it has exited.
  static func cgroups(of process: Int32, procfs: String = "/proc") throws(SystemError) -> [String] {
    let lines = (try UnitFileAccess.read("\(procfs)/\(process)/cgroup") ?? "").split(
      separator: "\n")
    return lines.compactMap { line in
      let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard fields.count == 3, ["", "name=systemd"].contains(fields[1]) else { return nil }
      return String(fields[2])
    }
  }

  /// Includes the processes of descendant cgroups.
  func processes(in cgroup: String) throws(SystemError) -> [Int32] {
    var pending = [mount + cgroup]
    var found: [Int32] = []
    for _ in 0...Limits.cgroupsPerUnit {
      guard let directory = pending.popLast() else { return found }
      guard let list = try UnitFileAccess.read(directory + "/cgroup.procs") else { continue }
      found += list.split(separator: "\n").compactMap { Int32($0) }
      pending += try UnitFileAccess.subdirectories(of: directory).map { "\(directory)/\($0)" }
    }
    throw SystemError(message: "\(cgroup) has more than \(Limits.cgroupsPerUnit) cgroups")
  }

  func kill(_ cgroup: String) throws(SystemError) {
    // cgroup.kill (Linux 5.14) also catches processes that are forking.
    let file = open(mount + cgroup + "/cgroup.kill", O_WRONLY | O_CLOEXEC)
    if file >= 0 {
      defer { close(file) }
      if write(file, "1", 1) == 1 { return }
    }
    // A process of another PID namespace is listed as 0, which would mean our process group.
    for process in try processes(in: cgroup) where process > 1 {
      Glibc.kill(process, SIGKILL)
    }
  }
}
