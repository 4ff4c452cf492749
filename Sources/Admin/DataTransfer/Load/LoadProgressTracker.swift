internal import AdminSupport
internal import BinaryCodec

/// Tracks which records are in flight and which are acknowledged.
///
/// Acknowledgments arrive out of order, so a resumed load may skip only the contiguous prefix. Two
/// records with the same key are never in flight together, so the last one in the input wins.
struct LoadProgressTracker {
  /// All records before this position are acknowledged.
  private(set) var prefix: InputPosition
  /// The records that were acknowledged while an earlier record is still unacknowledged. Maps each
  /// record's number to its end position in the input.
  private var outOfOrder: [Int: InputPosition] = [:]
  private var inFlightKeys: Set<Bytes> = []
  /// The total size of the keys and values in flight.
  private var inFlightBytes = 0
  private(set) var acknowledged = 0
  private var failed = 0
  /// The number of failed records that may nevertheless have been written.
  private var unknown = 0

  init(resumingAt prefix: InputPosition = InputPosition()) { self.prefix = prefix }

  var inFlight: Int { inFlightKeys.count }

  func mayStart(_ record: LoadRecord) -> Bool {
    inFlightKeys.isEmpty
      || !inFlightKeys.contains(record.key) && inFlightBytes + record.bytes <= Limits.loadBytes
  }

  mutating func start(_ record: LoadRecord) {
    let isNew = inFlightKeys.insert(record.key).inserted
    precondition(
      isNew, "LoadProgressTracker: two records of one key in flight (record \(record.number))")
    inFlightBytes += record.bytes
  }

  mutating func acknowledge(_ record: LoadRecord) {
    inFlightKeys.remove(record.key)
    inFlightBytes -= record.bytes
    acknowledged += 1
    outOfOrder[record.number] = record.end
    while let next = outOfOrder.removeValue(forKey: prefix.records) { prefix = next }
  }

  mutating func fail(_ record: LoadRecord, isUnknown: Bool) {
    inFlightKeys.remove(record.key)
    inFlightBytes -= record.bytes
    failed += 1
    if isUnknown { unknown += 1 }
  }

  /// Describes which records were written, for the error message of a failed load. Accurate only
  /// when nothing is in flight.
  var summary: String {
    let written =
      switch (prefix.records, outOfOrder.count) {
      case (0, 0): "nothing was written"
      case (0, let others): "only \(others) of the first \(others + failed) records were written"
      case (let first, 0): "only the first \(NumberFormat.grouped(first)) records were written"
      case (let first, let others):
        "the first \(NumberFormat.grouped(first)) records and \(others) of the next "
          + "\(others + failed) were written"
      }
    return unknown == 0 ? written : written + "; \(unknown) more may have been written"
  }
}
