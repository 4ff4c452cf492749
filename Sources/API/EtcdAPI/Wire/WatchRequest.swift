internal import BinaryCodec
internal import ClientProtocol

struct WatchRequest: RequestMessage {
  enum Wish {
    case none
    case create(WatchCreateRequest)
    case cancel(Int64)
    case progress
  }

  var wish = Wish.none

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: wish = .create(try WatchCreateRequest(try field.bytes()))
    case 2: wish = .cancel(try LeaseRequest(try field.bytes()).first)
    case 3: wish = .progress
    case _: break
    }
  }
}

struct WatchCreateRequest: RequestMessage {
  var span = KeySpan()
  var start: Int64 = 0
  var wantsProgress = false
  var wantsPuts = true
  var wantsDeletes = true
  var wantsPrevious = false
  var id: Int64 = 0
  /// Long answers may come in parts.
  var takesParts = false
  /// By a later message, while it was queued.
  var isCancelled = false

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: span.key = try field.bytes()
    case 2: span.end = try field.bytes()
    case 3: start = try field.int64()
    case 4: wantsProgress = try field.bool()
    case 5: try takeFilters(field)
    case 6: wantsPrevious = try field.bool()
    case 7: id = try field.int64()
    case 8: takesParts = try field.bool()
    case _: break
    }
  }

  /// One number, or several in a run of bytes: a reader must take both.
  private mutating func takeFilters(_ field: FieldReader.Field) throws(Status) {
    switch field.value {
    case .number(let number): filter(number)
    case .bytes(let run): for byte in run { filter(UInt64(byte)) }
    case .fixed: throw .malformed("wrong wire type of field \(field.number)")
    }
  }

  private mutating func filter(_ number: UInt64) {
    if number == 0 { wantsPuts = false }
    if number == 1 { wantsDeletes = false }
  }

  /// - Parameter progress: the interval of progress notifications, in milliseconds.
  func query(progress: UInt32) throws(Status) -> WatchQuery {
    var query = WatchQuery(
      range: try span.watched(), from: start > 0 ? Revision(UInt64(start)) : nil,
      wantsPuts: wantsPuts, wantsDeletes: wantsDeletes, wantsPrevious: wantsPrevious,
      progress: wantsProgress ? progress : nil)
    query.inOperationOrder = true
    return query
  }
}

/// What a client that watches hears.
struct WatchResponse {
  var header: Header
  var id: Int64
  var isCreated = false
  var isCancelled = false
  var compacted: Revision?
  var reason = ""
  var isPart = false
  var events: [(revision: Revision, event: KeyEvent)] = []
  /// Events that precede those, from `encoded`.
  var earlier: [[UInt8]] = []

  /// Events as the fields of a response.
  static func encoded(_ events: [(revision: Revision, event: KeyEvent)]) -> [UInt8] {
    var writer = FieldWriter(capacity: events.reduce(0) { $0 + $1.event.size + 128 })
    for (revision, event) in events { writer.write(11, event, at: revision) }
    return writer.bytes
  }

  var message: FieldWriter {
    var writer = FieldWriter(capacity: events.reduce(128) { $0 + $1.event.size + 128 })
    writer.write(header)
    writer.write(2, id)
    writer.write(3, isCreated)
    writer.write(4, isCancelled)
    writer.write(5, compacted?.number ?? 0)
    writer.write(6, reason)
    writer.write(7, isPart)
    for fields in earlier { writer.splice(fields) }
    for (revision, event) in events { writer.write(11, event, at: revision) }
    return writer
  }
}
