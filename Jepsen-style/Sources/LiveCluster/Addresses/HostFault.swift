internal import Glibc

/// A fault that a service address scenario injects on one host.
enum HostFault: String, CaseIterable, Sendable {
  case killed, frozen, unplugged
  /// Packets from the host to the other nodes are dropped.
  case mute
  /// Packets from the other nodes to the host are dropped.
  case deaf
  /// The host's service fails its health check.
  case sick

  func inject(at host: Int, in lab: NamespaceTestCluster) throws(HarnessError) {
    guard let fault = labFault(host, lab) else {
      return try TextFile.write("", to: lab.hostDirectory(host) + "/sick")
    }
    try fault.inject()
  }

  func heal(at host: Int, in lab: NamespaceTestCluster) throws(HarnessError) {
    unlink(lab.hostDirectory(host) + "/sick")
    try labFault(host, lab)?.heal()
  }

  private func labFault(_ host: Int, _ lab: NamespaceTestCluster) -> HostFaultInjector? {
    switch self {
    case .killed: HostFaultInjector(.kill, at: host, round: 0, in: lab)
    case .frozen: HostFaultInjector(.freeze, at: host, round: 0, in: lab)
    case .unplugged: HostFaultInjector(.linkDown, at: host, round: 0, in: lab)
    case .mute: HostFaultInjector(.oneWay, at: host, round: 0, in: lab)
    case .deaf: HostFaultInjector(.oneWay, at: host, round: 1, in: lab)
    case .sick: nil
    }
  }
}
