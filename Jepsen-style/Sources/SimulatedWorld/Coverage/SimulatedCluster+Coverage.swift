internal import Exemptions

extension SimulatedCluster {
  func reach(_ situation: Situation, times: Int = 1) { statistics.situations[situation] += times }

  /// Call this only where a check would otherwise have failed, or is skipped.
  func exempt(_ exemption: SimulatorExemption) {
    note("!!", "exemption: \(exemption.rawValue)")
    statistics.exemptions.add(exemption)
  }
}
