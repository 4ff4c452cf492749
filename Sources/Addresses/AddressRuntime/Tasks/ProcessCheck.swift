internal import FoundationEssentials
internal import Glibc
internal import Synchronization

/// Looks for a running process in /proc, which needs no privileges, unlike sending it signal 0.
enum ProcessCheck {
  /// The process ID that each name last had, so that a passing check need not scan all processes.
  private static let lastFound = Mutex<[String: String]>([:])

  /// May block. Returns nil if a process has this name.
  static func failure(_ name: String, in proc: String = "/proc") -> String? {
    if let pid = lastFound.withLock({ $0[name] }), matches("\(proc)/\(pid)", name) { return nil }
    let entries = (try? FileManager.default.contentsOfDirectory(atPath: proc)) ?? []
    let pid = entries.first { Int32($0) != nil && matches("\(proc)/\($0)", name) }
    lastFound.withLock { $0[name] = pid }
    guard pid == nil else { return nil }
    guard start(of: "\(proc)/1/stat").isEmpty else { return "no process named \(name) is running" }
    return "no process named \(name) is visible: /proc hides other users' processes from kvnode "
      + "(hidepid, or ProtectProc= in its unit); lift that, or use another kind of check"
  }

  private static func matches(_ directory: String, _ name: String) -> Bool {
    // The file starts with "PID (NAME) STATE", and NAME may contain any character.
    let stat = start(of: directory + "/stat")
    guard let open = stat.firstIndex(of: UInt8(ascii: "(")),
      let close = stat.lastIndex(of: UInt8(ascii: ")")), open < close, close + 2 < stat.count,
      stat[(open + 1)..<close].elementsEqual(name.utf8.prefix(15))
    else { return false }
    // A process whose main thread has exited is shown as a zombie, but still has other threads.
    let threads = stat[(close + 2)...].split(separator: 0x20).dropFirst(17).first
    guard !"ZX".utf8.contains(stat[close + 2]) || threads?.elementsEqual("1".utf8) == false else {
      return false
    }
    // The kernel keeps 15 bytes of a name. The rest is in the command line, where a script comes
    // after its interpreter.
    return name.utf8.count <= 15
      || start(of: directory + "/cmdline").split { [0, 0x20, 0x2F].contains($0) }
        .contains { $0.elementsEqual(name.utf8) }
  }

  private static func start(of path: String) -> [UInt8] {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return [] }
    defer { close(file) }
    return [UInt8](unsafeUninitializedCapacity: Limits.processFileBytes) { buffer, count in
      count = max(0, read(file, buffer.baseAddress, Limits.processFileBytes))
    }
  }
}
