/// Controls how `SimulatedDisk.restart(afterPowerLoss:)` damages unsynced writes.
package struct TornWriteOptions {
  /// The percentage of unsynced writes that are lost or torn.
  let percent: UInt64
  /// Whether a write can also be torn in the middle of a sector.
  let tearsWithinSectors: Bool

  package init(percent: UInt64 = 80, tearsWithinSectors: Bool = true) {
    self.percent = percent
    self.tearsWithinSectors = tearsWithinSectors
  }
}
