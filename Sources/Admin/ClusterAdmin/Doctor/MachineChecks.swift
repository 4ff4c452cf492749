internal import AdminSupport
internal import ClientProtocol
internal import Glibc
internal import HostProbes
internal import KeyValueClient
internal import LinuxNetwork
internal import NIOCore
internal import NIOPosix
package import NetworkTypes
internal import NodeConfig
internal import PosixStorage
internal import RaftTypes
internal import SystemPackage

/// The tests that need no running node, and those that need more privileges than a node has.
package struct MachineChecks {
  private let kvnode: String?
  private let vip: IPAddress?
  private let interface: String?
  private let dialer: Dialer

  /// - Parameters:
  ///   - kvnode: the program that validates a configuration.
  ///   - vip: replaces the configured virtual IP, as `interface` does its interface.
  package init(kvnode: String?, vip: IPAddress?, interface: String?, dialer: Dialer) {
    (self.kvnode, self.vip, self.interface, self.dialer) = (kvnode, vip, interface, dialer)
  }

  /// Tests a machine that has no node, as `kvctl setup` would use it by default.
  package func beforeSetup(data: String?) async -> [Diagnosis.Observation] {
    // A documentation address stands for the default route. No packet is sent to it.
    let remote = Endpoint(host: vip?.description ?? "192.0.2.1", port: 9)
    let host = (try? await AdvertisedAddress.toward(remote)) ?? "127.0.0.1"
    let node = BasicNodeConfiguration(0, on: host)
    var directory = FilePath(data ?? "/var/lib/quoin")
    while FileKind.of(directory.string) == .missing, directory.removeLastComponent() {}
    var checks = await stoppedNodeChecks(of: node, data: directory.isEmpty ? "." : directory.string)
    checks += await firewall(for: node) + holding(vip, on: interface) + clock()
    if !SystemdController.isPresent {
      checks.append(.note("systemd", "does not run systemd, which kvctl setup needs"))
    }
    return checks.map { Diagnosis.Observation(nil, $0) }
  }

  package func run(for node: MachineNode) async -> [Diagnosis.Observation] {
    let file = try? ConfigurationFile(path: node.configuration)
    var checks: [HostCheck] = []
    do throws(CommandFailure) {
      checks += try await processChecks(of: node)
    } catch {
      checks.append(.note("process", "was not checked on this machine: \(error)"))
    }
    if let basics = node.basics { checks += await firewall(for: basics) }
    let configured = file?[.vipMode] == "interface" ? file?.vipEndpoints ?? [] : []
    for address in vip.map({ [$0] }) ?? configured.compactMap({ IPAddress($0.host) }) {
      checks += holding(address, on: interface ?? file?[.vipInterface])
    }
    if node.logFile == nil { checks += await clock() }
    return checks.map { Diagnosis.Observation(node.id, $0) }
  }

  /// Tests the given virtual IP on a machine that is no member of the cluster.
  package func forVIP() -> [Diagnosis.Observation] {
    holding(vip, on: interface).map { Diagnosis.Observation(nil, $0) }
  }

  // MARK: The node's process

  private func processChecks(of node: MachineNode) async throws(CommandFailure) -> [HostCheck] {
    if node.logFile == nil, InstalledNode.findReplica() != nil { return [] }
    for path in [node.configuration, node.data ?? "/"]
    where access(path, R_OK) != 0 && errno == EACCES {
      throw CommandFailure("only root can read \(path)")
    }
    let isUnit = node.logFile == nil && SystemdController.isPresent
    var isRunning = false
    if let data = node.data { isRunning = try NodeProcess.running(on: data) != nil }
    if isUnit, node.data == nil {
      isRunning = try await SystemdController.state(of: SystemdController.unit) == .active
    }
    var checks = [try await validation(of: node, isRunning: isRunning)]
    if isUnit, try await !SystemdController.isEnabled(SystemdController.unit) {
      let message = "does not start at boot: \(SystemdController.unit) is not enabled"
      checks.append(HostCheck("systemd", message, failure: .restartFails))
    }
    guard !isRunning else { return checks }
    let last = (try? await node.log(lines: 20))?.last { !$0.contains(" systemd[") }
    let evidence = last.map { "; its last message is: \($0)" } ?? ""
    checks.append(HostCheck("process", "is not running\(evidence)", failure: .nodeStopped))
    guard let basics = node.basics, let data = node.data else { return checks }
    return await checks + stoppedNodeChecks(of: basics, data: data)
  }

  private func validation(of node: MachineNode, isRunning: Bool) async throws(CommandFailure)
    -> HostCheck
  {
    let name = "configuration"
    guard let kvnode else { return .note(name, "has no kvnode here to validate its configuration") }
    let output = try await ProgramOutput(
      [kvnode, "--config", node.configuration, "--check-config"], timeout: Limits.reportTimeout)
    guard !output.succeeded else { return HostCheck(name, "has a valid \(node.configuration)") }
    let cause = (output.lines.last ?? "kvnode failed").trimmingPrefix("kvnode: ")
    return isRunning
      ? HostCheck(name, "would not start again: \(cause)", failure: .restartFails)
      : HostCheck(
        name, "cannot start with \(node.configuration): \(cause)", failure: .configInvalid)
  }

  /// Checks a stopped node's ports, disk and conntrack settings. A running node does so itself.
  private func stoppedNodeChecks(of node: BasicNodeConfiguration, data: String) async -> [HostCheck]
  {
    var checks = HostSettings.connectionTracking
    for address in [node.client, node.peer] {
      let resolved = SocketAddress(preferringLocal: address.host)
      if resolved.map({ PortOwner.bindError($0) == EADDRNOTAVAIL }) != false {
        let cause = resolved == nil ? "does not resolve" : "is not an address of this machine"
        let message = "cannot listen at \(address), which \(cause)"
        checks.append(HostCheck("listen", message, failure: .configInvalid))
      } else if let owner = await PortOwner.describeListener(at: Endpoint(address), dialer: dialer)
      {
        let message = "cannot listen at \(address), which is in use by \(owner)"
        checks.append(HostCheck("listen", message, failure: .portInUse))
      } else {
        checks.append(HostCheck("listen", "can listen at \(address)"))
      }
    }
    do {
      let free = try PosixFileSystem(root: data, access: .readOnly).freeSpace()
      checks.append(
        HostCheck(
          "free_space", "has \(free >> 20) MiB of free disk space in \(data)",
          failure: free < HostCheck.diskReserve ? .diskLow : nil))
    } catch {
      checks.append(.note("free_space", "cannot measure the free space in \(data)"))
    }
    if let warning = PosixFileSystem(root: data, access: .readOnly).inodeWarning {
      checks.append(HostCheck("free_inodes", warning, failure: .diskLow))
    }
    return await checks + DiskProbe.check(data, on: MultiThreadedEventLoopGroup.singleton.any())
  }

  // MARK: The host

  private func firewall(for node: BasicNodeConfiguration) async -> [HostCheck] {
    let inspector = FirewallInspector(NFTablesSocket())
    var checks: [HostCheck] = []
    for listener in [node.client, node.peer] {
      guard let address = IPAddress(listener.host), let link = HostInterface.reaching(address)
      else { continue }
      let traffic = ServiceTraffic(
        to: address, port: listener.port, isUDP: false, on: link, backends: [])
      do throws(NetworkError) {
        let problem = try await inspector.finalProblem(for: traffic)
        checks.append(
          problem.map { HostCheck("firewall", "is blocked: \($0)", failure: .firewallBlocks) }
            ?? HostCheck("firewall", "has no firewall rule that blocks \(listener) for everyone"))
      } catch {
        return [.note("firewall", "did not have its firewall checked: \(error)")]
      }
    }
    return checks
  }

  /// The checks of `kvctl vip doctor`.
  private func holding(_ address: IPAddress?, on interface: String?) -> [HostCheck] {
    guard let address else { return [] }
    guard let interface = interface ?? HostInterface.reaching(address) else {
      let message = "cannot hold the VIP \(address): no interface is in its subnet"
      return [HostCheck("vip", message, failure: .vipUnable)]
    }
    return HostVIPDiagnostics(for: address, on: interface).results.map { result in
      let detail = "the VIP \(address): \(result.subject): \(result.message)"
      return switch result.severity {
      case .good: HostCheck("vip", "is ready for \(detail)")
      case .warning, .unknown: .note("vip", "may not be ready for \(detail)")
      case .fatal: HostCheck("vip", "cannot hold \(detail)", failure: .vipUnable)
      }
    }
  }

  /// Checks that NTP synchronizes this host's clock. Members only compare clocks with each other.
  private func clock() async -> [HostCheck] {
    let command = ["timedatectl", "show", "--property=NTPSynchronized", "--value"]
    guard SystemdController.isPresent else { return [] }
    let state: [String]
    do { state = try await ProgramOutput.lines(of: command) } catch {
      return [.note("clock", "did not have NTP checked: \(error)")]
    }
    return state == ["yes"]
      ? [HostCheck("clock", "has a synchronized clock")]
      : [.note("clock", "has a clock that is not synchronized by NTP")]
  }
}

extension FirewallInspector {
  /// Waits for the result, which the inspector computes in small steps.
  fileprivate func finalProblem(for traffic: ServiceTraffic) async throws(NetworkError) -> String? {
    let deadline = ContinuousClock.now + Limits.reportTimeout
    while true {
      do { return try result(for: traffic) } catch {
        guard case .refused(_, EINPROGRESS) = error, ContinuousClock.now < deadline else {
          throw error
        }
      }
      try? await Task.sleep(for: .milliseconds(5))
    }
  }
}
