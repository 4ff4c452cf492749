package import NetworkTypes

/// Scans the load balancers of both modes in turn, and merges the results by address.
package final class FlowScanner {
  package let nat: NATFlowScanner
  package let prober: RestoredFlowProber
  private let direct: DirectFlowScanner
  private var natScans: [FlowScan]?
  private var probeSteps = 0

  package init(_ ruleset: GuardRuleset, _ socket: NFTablesSocket) {
    (nat, direct) = (NATFlowScanner(ruleset, socket), DirectFlowScanner(ruleset, socket))
    prober = RestoredFlowProber(ruleset)
  }

  /// Nil until the pass is complete. After an error, the next call begins a new pass.
  package func step() throws(NetworkError) -> [FlowScan]? {
    if probeSteps < Limits.flowProbeStepsPerPass, try prober.step() {
      probeSteps += 1
      return nil
    }
    if natScans == nil { natScans = try nat.step() }
    guard var scans = natScans.take() else { return nil }
    guard let directScans = try direct.step() else {
      natScans = scans
      return nil
    }
    for scan in directScans {
      guard let index = scans.firstIndex(where: { $0.address == scan.address }) else {
        scans.append(scan)
        continue
      }
      let kept = scan.overrides.prefix(max(0, Limits.flowOverrides - scans[index].overrides.count))
      scans[index].overrides += kept
      scans[index].omitted += scan.omitted + scan.overrides.count - kept.count
      scans[index].backends += scan.backends
    }
    probeSteps = 0
    return scans
  }
}
