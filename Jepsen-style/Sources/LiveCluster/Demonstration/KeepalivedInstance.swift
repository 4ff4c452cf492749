internal import Glibc

/// Configures and controls the keepalived daemon on one test host.
struct KeepalivedInstance {
  static let address = "10.77.0.101"
  static var isInstalled: Bool { ExternalCommand.exists("keepalived") }

  let host: Int
  private let directory: String

  init(_ host: Int, in directory: String) {
    self.host = host
    self.directory = directory
  }

  private var stem: String { directory + "/h\(host)/keepalived" }
  private var process: ChildProcess? { ChildProcess.daemon(at: stem) }

  func start() throws(HarnessError) {
    let home = directory + "/h\(host)"
    try Directory.make(home)
    try TextFile.write(configuration, to: home + "/keepalived.conf")
    try ChildProcess.startDaemon(
      NetworkNamespace(named: TestNetworkTopology.host(host)).commandPrefix + [
        Self.program, "--vrrp", "--dont-fork", "--log-console",
        "--use-file", home + "/keepalived.conf", "--pid", home + "/parent.pid", "--vrrp_pid",
        home + "/vrrp.pid",
      ], at: stem)
  }

  private static var program: String {
    ["/usr/sbin/keepalived", "/sbin/keepalived", "/usr/bin/keepalived"].first {
      access($0, X_OK) == 0
    } ?? "keepalived"
  }

  /// The PIDs of keepalived's parent process and its VRRP child.
  var pids: [pid_t] {
    let child = pid_t(TextFile.read(directory + "/h\(host)/vrrp.pid").prefix { $0.isNumber })
    return [process?.pid, child].compactMap(\.self)
  }

  func signal(_ number: Int32) { for pid in pids { kill(pid, number) } }

  /// Stops keepalived and removes any address that it left on the interface.
  func remove() {
    signal(SIGCONT)
    let remaining = pids
    process?.stop()
    for pid in remaining { kill(pid, SIGKILL) }
    _ = try? ExternalCommand.run(
      [
        "ip", "-n", TestNetworkTopology.host(host), "address", "del", Self.address + "/32", "dev",
        "eth0",
      ])
  }

  private var configuration: String {
    """
    global_defs {
      router_id h\(host)
    }
    vrrp_instance demo {
      state BACKUP
      nopreempt
      interface eth0
      virtual_router_id 77
      priority \(100 + host)
      advert_int 1
      virtual_ipaddress {
        \(Self.address)/32 dev eth0
      }
    }

    """
  }
}
