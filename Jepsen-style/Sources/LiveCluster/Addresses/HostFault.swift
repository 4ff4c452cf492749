internal import Glibc

/// What an address trial does to one host.
enum HostFault: String, CaseIterable, Sendable {
  case killed, frozen, unplugged
  /// The other nodes do not hear it.
  case mute
  /// It does not hear the other nodes.
  case deaf
  /// Its service fails the health check.
  case sick

  func inject(at host: Int, in lab: Lab) throws(LiveFailure) {
    guard let fault = labFault(host, lab) else {
      return try TextFile.write("", to: lab.home(host) + "/sick")
    }
    try fault.inject()
  }

  func heal(at host: Int, in lab: Lab) throws(LiveFailure) {
    unlink(lab.home(host) + "/sick")
    try labFault(host, lab)?.heal()
  }

  private func labFault(_ host: Int, _ lab: Lab) -> LabFault? {
    switch self {
    case .killed: LabFault(.kill, at: host, round: 0, in: lab)
    case .frozen: LabFault(.freeze, at: host, round: 0, in: lab)
    case .unplugged: LabFault(.linkDown, at: host, round: 0, in: lab)
    case .mute: LabFault(.oneWay, at: host, round: 0, in: lab)
    case .deaf: LabFault(.oneWay, at: host, round: 1, in: lab)
    case .sick: nil
    }
  }
}
