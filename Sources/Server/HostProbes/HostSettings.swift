package import ClientProtocol
internal import Glibc
internal import PosixStorage

/// Checks the kernel's limits that a node can run into.
package enum HostSettings {
  /// Checks the conntrack table, which drops new connections when full. Empty without conntrack.
  package static var connectionTracking: [HostCheck] {
    func number(_ name: String) -> Int? {
      ProcFileReader.lines("/proc/sys/net/netfilter/nf_conntrack_\(name)").first.flatMap { Int($0) }
    }
    guard let used = number("count"), let limit = number("max"), limit > 0 else { return [] }
    return [usage("conntrack", used, of: limit, "entries of net.netfilter.nf_conntrack_max")]
  }

  /// Fails at 90 % of the limit.
  package static func usage(_ name: String, _ used: Int, of limit: Int, _ unit: String) -> HostCheck
  {
    HostCheck(
      name, "uses \(used) of \(limit) \(unit)", failure: used >= limit / 10 * 9 ? .hostLimit : nil)
  }

  /// The type of the mount that has the directory's device number (mountinfo in proc(5)).
  static func fileSystemType(of directory: String) -> Substring? {
    var status = stat()
    guard stat(directory, &status) == 0 else { return nil }
    let device = status.st_dev
    let number = "\(device >> 8 & 0xfff):\(device & 0xff | device >> 12 & 0xfff00)"
    let mount = ProcFileReader.lines("/proc/self/mountinfo").lazy.map { $0.split(separator: " ") }
      .first { $0.count > 2 && $0[2] == number }
    return mount?.drop { $0 != "-" }.dropFirst().first
  }
}
