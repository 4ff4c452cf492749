/// The kinds of injected fault. `faultlab run` counts each by name, to reveal kinds that were never
/// exercised.
public enum FaultClass: Int, CaseIterable, Sendable {
  // Network faults.
  case loss, copy, reordering, clog, swizzle, cut, oneWayCut, coup, heal, reset
  // Machine and process faults.
  case kill, powerLoss, guardLoss, pause, restart, reformat
  // Effects of a power loss on unsynced writes.
  case lostWrite, tornWrite
  // Disk faults.
  case bitRot, misdirectedWrite, staleBlock, readError
  case writeError, syncError, stall, lyingSync, fullDisk
  // Clock faults.
  case wallJump, drift
  // Client faults and operator actions.
  case lostReply, retry
  case transfer, snapshot, membership, oldCopy
  // The process reaches its memory limit.
  case shortMemory

  /// The fault classes that are injected as individual events, each picked by a weighted random
  /// choice. Other classes, such as message loss, occur at the rates set in `SwarmConfiguration`.
  static let weighted: [FaultClass] = [
    .kill, .powerLoss, .pause, .restart, .cut, .oneWayCut, .heal, .clog, .swizzle, .reset,
    .bitRot, .misdirectedWrite, .staleBlock, .readError, .writeError, .syncError, .stall,
    .lyingSync, .fullDisk, .wallJump, .transfer, .snapshot, .membership, .coup,
  ]

  /// Fault classes whose weights are drawn from a separate random generator. Adding a class here
  /// does not shift the main random sequence, so an existing seed still reproduces the same
  /// simulation unless it enables the new class.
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
