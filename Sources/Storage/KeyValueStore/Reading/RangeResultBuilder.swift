internal import BinaryCodec
internal import ClientProtocol

/// The remaining capacity for range results, shared by all range reads of one transaction.
struct RangeResultBudget {
  var items: Int
  /// The remaining bytes of keys and values.
  var bytes: Int

  static let page = RangeResultBudget(items: Limits.pageItems, bytes: Limits.pageBytes)
}

/// Collects the records for one page of a range read, up to an item limit and a byte limit.
struct RangeResultBuilder {
  private let content: RangeQuery.Content
  private let itemLimit: Int
  private let byteLimit: Int
  private let declinesExpensiveRead: Bool
  private var records: [VersionRecord] = []
  private var bytes = 0
  /// Whether the range has more records than fit in this page.
  var more = false

  init(_ query: RangeQuery, _ budget: RangeResultBudget) {
    content = query.content
    declinesExpensiveRead = query.declinesExpensiveRead
    itemLimit = min(query.limit.map { Int($0) } ?? .max, budget.items)
    byteLimit = min(query.maxBytes.map { Int($0) } ?? .max, budget.bytes)
    // Return an empty page if earlier range reads in the transaction used up the byte budget.
    // Otherwise the first item is accepted whatever its size.
    if budget.bytes <= 0 { more = true }
  }

  var wantsItems: Bool { content != .countOnly }

  /// Adds `record`, or returns false if the page is full.
  mutating func add(_ record: VersionRecord) -> Bool {
    let size = content == .keysOnly ? Int(record.info.keyCount) : record.byteCount
    if declinesExpensiveRead, records.count < itemLimit, bytes + size > byteLimit {
      (records, bytes) = ([], 0)
      return false
    }
    guard !more, records.count < itemLimit, records.isEmpty || bytes + size <= byteLimit else {
      return false
    }
    records.append(record)
    bytes += size
    return true
  }

  /// Builds the result and deducts its size from `budget`. All items share one buffer.
  func finish(
    count: Int, revision: Revision, _ budget: inout RangeResultBudget
  ) -> RangeResult {
    budget.items -= records.count
    budget.bytes -= bytes
    let buffer = copiedBytes()
    var items: [KeyValue] = []
    items.reserveCapacity(records.count)
    var start = 0
    for record in records {
      let middle = start + Int(record.info.keyCount)
      let end = content == .keysOnly ? middle : start + record.byteCount
      items.append(KeyValue(record, key: buffer[start..<middle], value: buffer[middle..<end]))
      start = end
    }
    return RangeResult(
      items: items, count: UInt64(count), more: wantsItems && more, readRevision: revision)
  }

  private func copiedBytes() -> [UInt8] {
    // Avoid a zero capacity, with which the `Array` initializer below writes to the empty-array
    // storage that all threads share (a data race).
    guard bytes > 0 else { return [] }
    return [UInt8](unsafeUninitializedCapacity: bytes) { target, written in
      for record in records {
        let run = UnsafeMutableRawBufferPointer(target)
        let source = content == .keysOnly ? record.key : record.keyAndValue
        UnsafeMutableRawBufferPointer(rebasing: run[written...]).copyMemory(from: source)
        written += source.count
      }
    }
  }
}
