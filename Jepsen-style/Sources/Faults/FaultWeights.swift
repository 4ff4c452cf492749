internal import Determinism

/// The relative frequency of each fault class. A weight of zero disables the class for this seed.
package struct FaultWeights: Hashable, Sendable {
  private static let order = FaultClass.weighted + FaultClass.separatelyWeighted
  // The weight of each fault class, at the same index as the class in `order`.
  private var weights: [UInt64] = []
  private(set) var total: UInt64 = 0

  init(_ profile: FaultProfile, _ random: inout SeededRandom) {
    draw(FaultClass.weighted, profile, &random)
  }

  /// Chooses random weights for the fault classes in `FaultClass.separatelyWeighted`. They use
  /// their own random generator so that they do not shift the random sequence of existing seeds.
  mutating func drawSeparateWeights(_ profile: FaultProfile, _ random: inout SeededRandom) {
    draw(FaultClass.separatelyWeighted, profile, &random)
  }

  private mutating func draw(
    _ faults: [FaultClass], _ profile: FaultProfile, _ random: inout SeededRandom
  ) {
    for fault in faults {
      // Each class is disabled in half of the seeds, so that it does not mask the effects of
      // others.
      let draw = random.chance(1, in: 2) ? 1 + random.below(Self.weightLimit(fault)) : 0
      weights.append(profile.includes(fault) ? draw : 0)
    }
    total = weights.reduce(0, +)
  }

  /// Returns the class whose cumulative weight range contains `offset`, a value below `total`.
  func fault(at offset: UInt64) -> FaultClass? {
    var offset = offset
    for (fault, weight) in zip(Self.order, weights) {
      if offset < weight { return fault }
      offset -= weight
    }
    return nil
  }

  /// Whether this seed may corrupt disk sectors.
  package var hasDecay: Bool {
    let kinds: [FaultClass] = [.bitRot, .misdirectedWrite, .staleBlock, .readError]
    return zip(Self.order, weights).contains { $1 > 0 && kinds.contains($0) }
  }

  /// Whether a write or sync may fail in this seed, or have no effect.
  package var hasFailingWrites: Bool {
    let kinds: [FaultClass] = [.fullDisk, .lyingSync, .writeError, .syncError]
    return zip(Self.order, weights).contains { $1 > 0 && kinds.contains($0) }
  }

  /// Whether this seed may restore older copies of data directories.
  package var hasOldCopies: Bool {
    zip(Self.order, weights).contains { $0 == .oldCopy && $1 > 0 }
  }

  // The maximum weight (relative frequency) of a fault class. `heal`, which ends network
  // partitions, has the same maximum as the fault that creates them, so that partitions do not
  // accumulate. Disk faults have low weights so that they do not mask other faults.
  private static func weightLimit(_ fault: FaultClass) -> UInt64 {
    switch fault {
    case .cut, .heal: 8
    case .powerLoss: 6
    case .kill, .pause, .reset, .oneWayCut, .coup: 4
    case .clog, .stall, .bitRot, .membership, .snapshot, .oldCopy: 3
    case .restart, .fullDisk, .shortMemory, .misdirectedWrite, .staleBlock, .readError, .transfer: 2
    case .swizzle, .writeError, .syncError, .lyingSync, .wallJump: 1
    case .loss, .copy, .reordering, .guardLoss, .reformat, .lostWrite, .tornWrite, .drift,
      .lostReply, .retry:
      1
    }
  }
}
