internal import Glibc
internal import SystemPackage

/// Who holds the lock of a data directory, by the kernel's own list (/proc/locks in proc(5)).
///
/// The number in the lock file alone proves nothing: it is the holder's in its own pid namespace,
/// and names somebody else here when the holder runs in a container, or ended long ago.
public enum LockHolder: Hashable, Sendable, CustomStringConvertible {
  /// Took the lock as `DirectoryLock` does. `pid` is its number here, `own` the one that it knows
  /// itself by, `program` its name as the kernel has it.
  case owner(pid: Int32, own: Int32, program: String)
  /// Locked the file by other means, as flock(1) does.
  case stranger(pid: Int32, program: String)
  /// Runs where it cannot be seen from here.
  case unseen

  /// Its number here, if it has one.
  public var pid: Int32? {
    switch self {
    case .owner(let pid, _, _), .stranger(let pid, _): pid
    case .unseen: nil
    }
  }

  public var description: String {
    switch self {
    case .owner(let pid, _, let program), .stranger(let pid, let program):
      "process \(pid) (\(program))"
    case .unseen: "a process in another container or on another machine"
    }
  }

  /// - Parameters:
  ///   - file: the lock file, which somebody has locked.
  ///   - written: the number that stands in it.
  init(of file: FileDescriptor, written: Int32?) {
    // The numbers of /proc are those of the pid namespace that it was mounted in.
    guard Self.ownNumberInProc == getpid(), let pid = Self.locker(of: file, written),
      let process = Self.process(pid)
    else {
      self = .unseen
      return
    }
    self =
      process.own == written
      ? .owner(pid: pid, own: process.own, program: process.name)
      : .stranger(pid: pid, program: process.name)
  }

  private static var ownNumberInProc: Int32? {
    var buffer = [UInt8](repeating: 0, count: 16)
    let length = readlink("/proc/self", &buffer, buffer.count)
    return length > 0 ? Int32(String(decoding: buffer[..<length], as: UTF8.self)) : nil
  }

  /// Who took the flock(2) lock of a file, as `2: FLOCK  ADVISORY  WRITE 2825 fe:00:16220268 0 EOF`
  /// says it.
  private static func locker(of file: FileDescriptor, _ written: Int32?) -> Int32? {
    let list = ProcessFile.lines("/proc/locks")
    // Sandboxes such as gVisor have no such list.
    guard !list.isEmpty else { return written.flatMap { hasOpen(file, $0) ? $0 : nil } }
    let names = names(of: file)
    for line in list {
      let words = line.split(separator: " ")
      guard words.count == 8, words[1] == "FLOCK", words[3] == "WRITE",
        names.contains(String(words[5]))
      else { continue }
      return Int32(words[4])
    }
    return nil
  }

  private static func hasOpen(_ file: FileDescriptor, _ pid: Int32) -> Bool {
    var wanted = stat()
    guard fstat(file.rawValue, &wanted) == 0 else { return false }
    let folder = "/proc/\(pid)/fd"
    let names = (try? PosixFileSystem(root: folder, access: .readOnly).list("")) ?? []
    return names.contains { name in
      var found = stat()
      return stat("\(folder)/\(name)", &found) == 0 && found.st_dev == wanted.st_dev
        && found.st_ino == wanted.st_ino
    }
  }

  /// The file as /proc/locks names it: the device of its file system, which for btrfs and overlayfs
  /// is not the one that stat(2) tells, and its inode.
  private static func names(of file: FileDescriptor) -> [String] {
    var status = stat()
    guard fstat(file.rawValue, &status) == 0 else { return [] }
    let facts = table("/proc/self/fdinfo/\(file.rawValue)")
    let inode = facts["ino"]?.first ?? "\(status.st_ino)"
    let mount = facts["mnt_id"]?.first ?? ""
    let device = ProcessFile.lines("/proc/self/mountinfo").lazy.map { $0.split(separator: " ") }
      .first { $0.count > 2 && $0[0] == mount }?[2].split(separator: ":").compactMap { UInt32($0) }
    // makedev(3): twelve bits of the major number between the halves of the minor one.
    let (number, low) = (status.st_dev, status.st_dev & 0xff)
    let usual = [
      UInt32(number >> 8 & 0xfff), UInt32(truncatingIfNeeded: low | number >> 12 & ~0xff),
    ]
    return [device, usual].compactMap { device in
      guard let device, device.count == 2 else { return nil }
      return "\(hexadecimal(device[0])):\(hexadecimal(device[1])):\(inode)"
    }
  }

  private static func hexadecimal(_ number: UInt32) -> String {
    (number < 16 ? "0" : "") + String(number, radix: 16)
  }

  /// Its name, and its number in the innermost pid namespace that it belongs to.
  private static func process(_ pid: Int32) -> (name: String, own: Int32)? {
    let facts = table("/proc/\(pid)/status")
    guard let name = facts["Name"]?.first else { return nil }
    return (name, facts["NSpid"]?.last.flatMap { Int32($0) } ?? pid)
  }

  /// Lines of the shape `name: value value`.
  private static func table(_ path: String) -> [String: [String]] {
    var table: [String: [String]] = [:]
    for line in ProcessFile.lines(path) {
      let sides = line.split(separator: ":", maxSplits: 1)
      guard sides.count == 2 else { continue }
      table[String(sides[0])] = sides[1].split { $0 == "\t" || $0 == " " }.map(String.init)
    }
    return table
  }
}
