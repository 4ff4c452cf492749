internal import Glibc
internal import SystemPackage

/// The process that holds a data directory's lock, according to /proc/locks (proc(5)).
///
/// The PID in the lock file is not reliable: it is relative to the holder's PID namespace, and may
/// name another process if the holder runs in a container or has exited.
public enum LockHolder: Hashable, Sendable, CustomStringConvertible {
  /// A process that locked the directory with `DirectoryLock`. `pid` is the PID as seen by the
  /// caller. `own` is the PID that the process sees for itself, which differs inside a container.
  /// `program` is the command name.
  case owner(pid: Int32, own: Int32, program: String)
  /// A process that locked the file by other means, such as flock(1).
  case otherProgram(pid: Int32, program: String)
  /// A process that is not visible, such as one in another container or on another host.
  case unseen

  /// The holder's PID in the caller's namespace, if it is visible.
  public var pid: Int32? {
    switch self {
    case .owner(let pid, _, _), .otherProgram(let pid, _): pid
    case .unseen: nil
    }
  }

  public var description: String {
    switch self {
    case .owner(let pid, _, let program), .otherProgram(let pid, let program):
      "process \(pid) (\(program))"
    case .unseen: "a process in another container or on another machine"
    }
  }

  /// - Parameter file: the lock file, currently locked by another process.
  /// - Parameter recordedPID: the PID stored in the file.
  init(of file: FileDescriptor, recordedPID: Int32?) {
    // Trust the PIDs in /proc only if it was mounted in this process's PID namespace, which is
    // checked by comparing /proc/self with `getpid()`.
    guard Self.selfPIDInProc == getpid(), let pid = Self.lockingPID(of: file, recordedPID),
      let process = Self.process(pid)
    else {
      self = .unseen
      return
    }
    self =
      process.own == recordedPID
      ? .owner(pid: pid, own: process.own, program: process.name)
      : .otherProgram(pid: pid, program: process.name)
  }

  private static var selfPIDInProc: Int32? {
    var buffer = [UInt8](repeating: 0, count: 16)
    let length = readlink("/proc/self", &buffer, buffer.count)
    return length > 0 ? Int32(String(decoding: buffer[..<length], as: UTF8.self)) : nil
  }

  /// Finds the PID that holds the file's flock(2) lock, from a /proc/locks line such as `2: FLOCK
  /// ADVISORY WRITE 2825 fe:00:16220268 0 EOF`.
  private static func lockingPID(of file: FileDescriptor, _ recordedPID: Int32?) -> Int32? {
    let list = ProcFileReader.lines("/proc/locks")
    // Sandboxes such as gVisor have no /proc/locks. There, use the PID recorded in the lock file if
    // that process has the file open.
    guard !list.isEmpty else { return recordedPID.flatMap { hasOpen(file, $0) ? $0 : nil } }
    let names = names(of: file)
    for line in list {
      let fields = line.split(separator: " ")
      guard fields.count == 8, fields[1] == "FLOCK", fields[3] == "WRITE",
        names.contains(String(fields[5]))
      else { continue }
      return Int32(fields[4])
    }
    return nil
  }

  private static func hasOpen(_ file: FileDescriptor, _ pid: Int32) -> Bool {
    var wanted = stat()
    guard fstat(file.rawValue, &wanted) == 0 else { return false }
    let directory = "/proc/\(pid)/fd"
    let names = (try? PosixFileSystem(root: directory, access: .readOnly).list("")) ?? []
    return names.contains { name in
      var found = stat()
      return stat("\(directory)/\(name)", &found) == 0 && found.st_dev == wanted.st_dev
        && found.st_ino == wanted.st_ino
    }
  }

  /// The `major:minor:inode` strings under which /proc/locks may list the file. On btrfs and
  /// overlayfs, the mount's device differs from the one that stat(2) reports.
  private static func names(of file: FileDescriptor) -> [String] {
    var status = stat()
    guard fstat(file.rawValue, &status) == 0 else { return [] }
    let info = table("/proc/self/fdinfo/\(file.rawValue)")
    let inode = info["ino"]?.first ?? "\(status.st_ino)"
    let mount = info["mnt_id"]?.first ?? ""
    let device = ProcFileReader.lines("/proc/self/mountinfo").lazy.map { $0.split(separator: " ") }
      .first { $0.count > 2 && $0[0] == mount }?[2].split(separator: ":").compactMap { UInt32($0) }
    // Split `st_dev` into major and minor numbers (makedev(3)). Bits 8 to 19 are the major number,
    // and the bits on either side form the minor number.
    let (number, low) = (status.st_dev, status.st_dev & 0xff)
    let statDevice = [
      UInt32(number >> 8 & 0xfff), UInt32(truncatingIfNeeded: low | number >> 12 & ~0xff),
    ]
    return [device, statDevice].compactMap { device in
      guard let device, device.count == 2 else { return nil }
      return "\(hexadecimal(device[0])):\(hexadecimal(device[1])):\(inode)"
    }
  }

  private static func hexadecimal(_ number: UInt32) -> String {
    (number < 16 ? "0" : "") + String(number, radix: 16)
  }

  /// The process's command name and its PID in its innermost PID namespace.
  private static func process(_ pid: Int32) -> (name: String, own: Int32)? {
    let info = table("/proc/\(pid)/status")
    guard let name = info["Name"]?.first else { return nil }
    return (name, info["NSpid"]?.last.flatMap { Int32($0) } ?? pid)
  }

  /// Parses a file with lines of the form `name: value value`.
  private static func table(_ path: String) -> [String: [String]] {
    var table: [String: [String]] = [:]
    for line in ProcFileReader.lines(path) {
      let parts = line.split(separator: ":", maxSplits: 1)
      guard parts.count == 2 else { continue }
      table[String(parts[0])] = parts[1].split { $0 == "\t" || $0 == " " }.map(String.init)
    }
    return table
  }
}
