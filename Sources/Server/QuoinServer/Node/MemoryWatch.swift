/// Says when a node should take in no more, before the kernel kills it.
struct MemoryWatch {
  /// Nil: none was configured.
  private let limit: UInt64?
  private let all: UInt64
  private(set) var isShort = false

  /// What a node may take where nothing is configured: room is left for the rest of the machine,
  /// and for a start, which takes a little more than the state.
  private static let share = MemoryLimit.share(75)
  /// Of the machine: where less than that is left, several nodes share it, or somebody else needs
  /// it; then whoever takes more than this many parts of it stops growing.
  private static let (leastLeft, notable): (UInt64, UInt64) = (20, 10)

  init(_ configured: MemoryLimit?, all: UInt64) {
    limit = configured?.bytes(of: all)
    self.all = all
  }

  var limitInForce: UInt64 { limit ?? Self.share.bytes(of: all) }

  /// - Returns: whether `isShort` has changed.
  mutating func look(used: UInt64, available: UInt64?) -> Bool {
    let before = isShort
    // It ends a little below of where it began, else it would come and go with every write.
    let enough = before ? limitInForce / 20 * 19 : limitInForce
    let left = available ?? all
    let isScarce = left < all / Self.leastLeft * (before ? 2 : 1) && used > all / Self.notable
    isShort = used >= enough || limit == nil && isScarce
    return isShort != before
  }
}
