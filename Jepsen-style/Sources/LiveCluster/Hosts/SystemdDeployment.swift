internal import Glibc

/// Quoin's Debian package on booted containers, set up with `kvctl setup`, with a managed unit.
struct SystemdDeployment: HostDeployment {
  /// Every process of the managed unit holds a shared lock on this file. The observer thus finds
  /// them without relying on systemd or cgroups, as Quoin does.
  private static let lockFile = "/run/db.lock"

  /// A wrapper and its member, with the dependencies of Debian's PostgreSQL units.
  private static let files = [
    "/etc/db.pl": SharedHost.serverScript,
    "/etc/systemd/system/db.service": """
    [Unit]
    Wants=db@main.service
    [Service]
    Type=oneshot
    ExecStart=/bin/true
    RemainAfterExit=on
    """,
    "/etc/systemd/system/db@.service": """
    [Unit]
    PartOf=db.service
    Before=db.service
    [Service]
    ExecStart=flock --shared --no-fork \(lockFile) perl /etc/db.pl \(TestAddress.unit.port)
    ExecStopPost=flock --shared \(lockFile) sh -c 'cat /run/db.cleanup 2>&- | xargs sleep 0'
    KillMode=mixed
    TimeoutStopSec=1h
    """,
  ]

  let addresses = TestAddress.allCases
  let plan: TestNetworkTopology
  /// The process ID of each host's systemd.
  let machines: [pid_t]

  var unitLockFiles: [String] { plan.hosts.map { root($0) + Self.lockFile } }

  @discardableResult
  func run(_ script: String, on host: Int) throws(HarnessError) -> String {
    try ExternalCommand.run(
      ["nsenter", "--target=\(machines[host - 1])", "--all", "env", "-i", "HOME=/root"]
        + ["PATH=/usr/sbin:/usr/bin:/sbin:/bin", "sh", "-ec", script], timeoutSeconds: 120)
  }

  func createNetwork() throws {
    for (host, pid) in zip(plan.hosts, machines) {
      guard pid != 1, TextFile.read(root(host) + "/run/systemd/container") == "systemd-nspawn\n"
      else {
        throw HarnessError("process \(pid) is not in a systemd-nspawn machine: check --machine")
      }
      _ = try ExternalCommand.run([
        "ip", "netns", "attach", TestNetworkTopology.host(host), "\(pid)",
      ])
    }
    try plan.build()
  }

  func install() throws -> String {
    var tokens: [Substring] = []
    for host in plan.hosts {
      for (path, text) in Self.files { try TextFile.write(text + "\n", to: root(host) + path) }
      guard host == 1 || !tokens.isEmpty else { throw HarnessError("setup printed no join token") }
      let role = host == 1 ? "--vip \(TestAddress.vip.rawValue)" : "--join \(tokens.removeFirst())"
      let words = try run(
        """
        systemctl daemon-reload
        kvctl setup \(role) --host \(TestNetworkTopology.privateAddress(host)) --balancer \
          --networks \(TestNetworkTopology.serviceNetworks) --unit db.service
        """, on: host
      ).split(whereSeparator: \.isWhitespace)
      tokens += zip(words, words.dropFirst()).filter { $0.0 == "--join" }.map(\.1)
    }
    let user = ClusterSecuritySetup.user
    // On a busy machine, hashing the password can outlast the request.
    try run(
      """
      for attempt in 1 2 3 4 5; do
        echo \(user.password) | kvctl user add \(user.name) --role root || sleep 3
        if kvctl user ls | grep -w \(user.name); then exit; fi
      done
      false
      """, on: 1)
    return root(1)
      + (try run("find /var/lib/quoin -name authority.pem", on: 1)).prefix { $0 != "\n" }
  }

  func signal(_ number: Int32, to daemon: String, on host: Int) {
    // Fails if the watchdog has just ended the daemon.
    _ = try? run("systemctl kill --signal=\(number) quoin-\(daemon)", on: host)
  }

  func kill(_ daemons: [String], on host: Int) throws {
    let units = daemons.map { "quoin-" + $0 }.joined(separator: " ")
    try run("systemctl kill --signal=KILL \(units) || :; systemctl stop \(units)", on: host)
  }

  func start(_ host: Int) throws {
    try run("systemctl start quoin-vipguard quoin-kvnode", on: host)
  }

  func recentLog(of host: Int) -> String {
    (try? run("journalctl --quiet --lines=120 --output=short-precise", on: host)) ?? ""
  }

  private func root(_ host: Int) -> String { "/proc/\(machines[host - 1])/root" }
}
