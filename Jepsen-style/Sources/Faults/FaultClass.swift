/// The kinds of injected fault. `faultlab run` counts each by name, to reveal kinds that were never
/// exercised.
public enum FaultClass: Int, CaseIterable, Sendable {
  // The network.
  case loss, copy, reordering, clog, swizzle, cut, oneWayCut, coup, heal, reset
  // Machines and processes.
  case kill, powerLoss, guardLoss, pause, restart, reformat
  // Effects of a power loss on unsynced writes.
  case lostWrite, tornWrite
  // Disks.
  case bitRot, misdirectedWrite, staleBlock, readError
  case writeError, syncError, stall, lyingSync, fullDisk
  // Clocks.
  case wallJump, drift
  // Client faults and operator actions.
  case lostReply, retry
  case transfer, snapshot, membership, oldCopy
  // Processes.
  case shortMemory

  /// The classes that are injected as individual events, chosen by weight. The others follow from
  /// the rates in `SwarmConfiguration`.
  static let weighted: [FaultClass] = [
    .kill, .powerLoss, .pause, .restart, .cut, .oneWayCut, .heal, .clog, .swizzle, .reset,
    .bitRot, .misdirectedWrite, .staleBlock, .readError, .writeError, .syncError, .stall,
    .lyingSync, .fullDisk, .wallJump, .transfer, .snapshot, .membership, .coup,
  ]

  /// Weighted classes that use a separate random generator, so that adding one changes only the
  /// seeds that enable it.
  static let separatelyWeighted: [FaultClass] = [.oldCopy, .shortMemory]
}

/// How often each class of faults was injected.
public struct FaultCounts: Hashable, Sendable, Codable {
  private var counts = [Int](repeating: 0, count: FaultClass.allCases.count)

  public init() {}

  public subscript(fault: FaultClass) -> Int {
    get { counts[Self.index(fault)] }
    set { counts[Self.index(fault)] = newValue }
  }

  public mutating func add(_ fault: FaultClass) { self[fault] += 1 }

  /// Adds the counts of another run.
  public static func += (a: inout FaultCounts, b: FaultCounts) {
    for index in a.counts.indices { a.counts[index] += b.counts[index] }
  }

  /// The fault classes that were never injected.
  public var missing: [FaultClass] { FaultClass.allCases.filter { self[$0] == 0 } }

  private static func index(_ fault: FaultClass) -> Int { fault.rawValue }
}
