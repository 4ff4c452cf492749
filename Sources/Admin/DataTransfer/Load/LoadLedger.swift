internal import AdminSupport
internal import BinaryCodec

/// What was sent and what was acknowledged. Pure.
///
/// Acknowledgements come out of order; what may be skipped after an interruption is only the prefix
/// without a gap. Records of one key are never in flight together, so that the last of them in the
/// input wins.
struct LoadLedger {
  /// Everything before it is acknowledged.
  private(set) var prefix: InputMark
  /// Acknowledged behind the first gap.
  private var ahead: [Int: InputMark] = [:]
  private var busy: Set<Bytes> = []
  /// Of the keys and values in flight.
  private var busyBytes = 0
  private(set) var acknowledged = 0
  private var failed = 0
  /// Of those that failed, the ones that may have been written all the same.
  private var unknown = 0

  init(resumingAt prefix: InputMark = InputMark()) { self.prefix = prefix }

  var inFlight: Int { busy.count }

  func mayStart(_ record: LoadRecord) -> Bool {
    busy.isEmpty || !busy.contains(record.key) && busyBytes + record.bytes <= Limits.loadBytes
  }

  mutating func start(_ record: LoadRecord) {
    let isNew = busy.insert(record.key).inserted
    precondition(isNew, "LoadLedger: two records of one key in flight (record \(record.number))")
    busyBytes += record.bytes
  }

  mutating func acknowledge(_ record: LoadRecord) {
    busy.remove(record.key)
    busyBytes -= record.bytes
    acknowledged += 1
    ahead[record.number] = record.end
    while let next = ahead.removeValue(forKey: prefix.records) { prefix = next }
  }

  mutating func fail(_ record: LoadRecord, isUnknown: Bool) {
    busy.remove(record.key)
    busyBytes -= record.bytes
    failed += 1
    if isUnknown { unknown += 1 }
  }

  /// What was written and what was not, for somebody whom an error leaves in the middle. True only
  /// once nothing is in flight.
  var account: String {
    let written =
      switch (prefix.records, ahead.count) {
      case (0, 0): "nothing was written"
      case (0, let others): "only \(others) of the first \(others + failed) records were written"
      case (let first, 0): "only the first \(Figures.grouped(first)) records were written"
      case (let first, let others):
        "the first \(Figures.grouped(first)) records and \(others) of the next \(others + failed) "
          + "were written"
      }
    return unknown == 0 ? written : written + "; \(unknown) more may have been written"
  }
}
