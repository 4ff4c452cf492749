internal import FoundationEssentials
internal import Glibc

/// Creates and removes the network namespaces, bridges and veth pairs of the local test cluster
/// (`NamespaceTestCluster`).
enum TestNetworkNamespaces {
  /// Creates the whole network. A host's namespace may already exist, without eth0 and eth1.
  static func build(_ plan: TestNetworkTopology) throws(HarnessError) {
    for name in plan.namespaces {
      if !present.contains(name) { _ = try ExternalCommand.run(["ip", "netns", "add", name]) }
      _ = try ExternalCommand.run(["ip", "-n", name, "link", "set", "lo", "up"])
    }
    for bridge in [TestNetworkTopology.publicBridge, TestNetworkTopology.privateBridge] {
      _ = try ExternalCommand.run(
        [
          "ip", "-n", TestNetworkTopology.bridgeNamespace, "link", "add", "name", bridge, "type",
          "bridge",
        ])
      _ = try ExternalCommand.run([
        "ip", "-n", TestNetworkTopology.bridgeNamespace, "link", "set", "dev", bridge, "up",
      ])
    }
    for link in links(plan) { try connect(link) }
  }

  /// A veth pair between a host interface and a bridge port.
  private struct VethLink {
    let host: String
    let interface: String
    let macAddress: String
    let address: String
    let bridge: String
    let port: String
  }

  private static func links(_ plan: TestNetworkTopology) -> [VethLink] {
    let others = [
      VethLink(
        host: TestNetworkTopology.client, interface: "eth0",
        macAddress: TestNetworkTopology.clientMAC,
        address: TestNetworkTopology.clientAddress + "/24",
        bridge: TestNetworkTopology.publicBridge, port: "pub-cl"
      ),
      VethLink(
        host: TestNetworkTopology.observer, interface: "eth0",
        macAddress: TestNetworkTopology.observerMAC,
        address: TestNetworkTopology.observerAddress + "/24",
        bridge: TestNetworkTopology.publicBridge, port: "pub-ob"),
    ]
    return others
      + plan.hosts.flatMap { number in
        [
          VethLink(
            host: TestNetworkTopology.host(number), interface: "eth0",
            macAddress: TestNetworkTopology.hardwareAddress(number),
            address: TestNetworkTopology.publicAddress(number) + "/24",
            bridge: TestNetworkTopology.publicBridge,
            port: TestNetworkTopology.publicPort(number)),
          VethLink(
            host: TestNetworkTopology.host(number), interface: "eth1",
            macAddress: "02:00:0a:4e:00:1\(number)",
            address: TestNetworkTopology.privateAddress(number) + "/24",
            bridge: TestNetworkTopology.privateBridge,
            port: TestNetworkTopology.privatePort(number)),
        ]
      }
  }

  private static func connect(_ link: VethLink) throws(HarnessError) {
    let segment = ["ip", "-n", TestNetworkTopology.bridgeNamespace, "link"]
    let inside = ["ip", "-n", link.host]
    _ = try ExternalCommand.run(
      segment + [
        "add", "name", link.port, "type", "veth", "peer", "name", link.interface, "address",
        link.macAddress, "netns", link.host,
      ])
    _ = try ExternalCommand.run(segment + ["set", "dev", link.port, "master", link.bridge, "up"])
    _ = try ExternalCommand.run(inside + ["address", "add", link.address, "dev", link.interface])
    _ = try ExternalCommand.run(inside + ["link", "set", "dev", link.interface, "up"])
  }

  /// The names of the lab's network namespaces that currently exist.
  static var present: [String] {
    let names = Directory.names(in: "/run/netns")
    return TestNetworkTopology.allNamespaces.filter(names.contains)
  }

  /// Returns the directory of another test cluster whose nodes are running, if there is one. A
  /// machine can run only one `NamespaceTestCluster` at a time.
  static func directoryOfOtherLab(than directory: String) throws(HarnessError) -> String? {
    for name in present {
      for pid in try pids(in: name) {
        let arguments = TextFile.read("/proc/\(pid)/cmdline").split(separator: "\0")
        guard let file = arguments.last, file.hasSuffix("/kvnode.yaml") else { continue }
        let home = String(file.dropLast("/h1/kvnode.yaml".count))
        if home != directory { return home }
      }
    }
    return nil
  }

  /// Kills all processes in the lab's remaining namespaces and deletes the namespaces.
  static func remove() throws(HarnessError) {
    for name in present {
      for pid in try pids(in: name) { kill(pid, SIGKILL) }
    }
    for name in present {
      // Wait for the processes to exit, because they would keep the deleted namespace alive.
      ConditionPoller.wait(5000) { (try? pids(in: name).isEmpty) ?? true }
      _ = try ExternalCommand.run(["ip", "netns", "delete", name])
    }
  }

  /// Returns the PIDs of the processes in a network namespace. The current process is excluded,
  /// because it may be running inside the namespace that it is removing.
  static func pids(in name: String) throws(HarnessError) -> [pid_t] {
    try ExternalCommand.run(["ip", "netns", "pids", name]).split(separator: "\n").compactMap {
      pid_t($0)
    }
    .filter { $0 != getpid() && kill($0, 0) == 0 }
  }

  static var isInClientNamespace: Bool {
    let attributes = try? FileManager.default.attributesOfItem(
      atPath: "/run/netns/\(TestNetworkTopology.client)")
    let own = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/ns/net")
    return attributes?[.systemFileNumber].map { own == "net:[\($0)]" } ?? false
  }

  /// Re-executes this program with the same arguments in the client's network namespace. Returns
  /// only if it is already there.
  static func enterClientNamespace() throws(HarnessError) {
    let path = "/run/netns/\(TestNetworkTopology.client)"
    guard !isInClientNamespace else { return }
    guard access(path, F_OK) == 0 else { throw HarnessError("there is no \(path)") }
    guard let program = ExecutablePaths.ownPath else { throw HarnessError("/proc is not mounted") }
    let arguments = ["nsenter", "--net=\(path)", "--", program] + CommandLine.arguments.dropFirst()
    var argv: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) }
    argv.append(nil)
    execvp("nsenter", argv)
    throw TextFile.failure("exec", "nsenter")
  }

  /// Runs a shell script in the named namespace, up to its first failing command.
  @discardableResult
  static func run(_ script: String, in name: String) throws(HarnessError) -> String {
    try ExternalCommand.run(["nsenter", "--net=/run/netns/\(name)", "sh", "-ec", script])
  }

  /// Runs `body` with this thread in the named namespace. Sockets that it creates stay there.
  static func withThread<Result>(in name: String, _ body: () -> Result) throws(HarnessError)
    -> Result
  {
    let own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)
    let other = open("/run/netns/\(name)", O_RDONLY | O_CLOEXEC)
    defer { for descriptor in [own, other] { close(descriptor) } }
    guard own >= 0, setns?(other, 0) == 0 else { throw TextFile.failure("enter", name) }
    let result = body()
    guard setns?(own, 0) == 0 else { throw TextFile.failure("leave", name) }
    return result
  }

  /// setns(2) is a GNU extension that the Glibc module does not export.
  private static let setns = dlsym(nil, "setns").map {
    unsafeBitCast($0, to: (@Sendable @convention(c) (Int32, Int32) -> Int32).self)
  }

  /// Returns the command prefix that execs a program in the named namespace.
  static func enter(_ name: String) -> [String] { ["ip", "netns", "exec", name] }
}
