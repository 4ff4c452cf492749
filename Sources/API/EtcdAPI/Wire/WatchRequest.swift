internal import BinaryCodec
internal import ClientProtocol

struct WatchRequest: RequestMessage {
  enum Action {
    case none
    case create(WatchCreateRequest)
    case cancel(Int64)
    case progress
  }

  var action = Action.none

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: action = .create(try WatchCreateRequest(try field.bytes()))
    case 2: action = .cancel(try IntegerPairRequest(try field.bytes()).field1)
    case 3: action = .progress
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
  /// Whether large responses may be split into fragments.
  var allowsFragments = false

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: span.key = try Self.bound(field)
    case 2: span.end = try Self.bound(field)
    case 3: start = try field.int64()
    case 4: wantsProgress = try field.bool()
    case 5: try decodeFilters(field)
    case 6: wantsPrevious = try field.bool()
    case 7: id = try field.int64()
    case 8: allowsFragments = try field.bool()
    case _: break
    }
  }

  /// Copies a range bound, because a slice would keep the whole message for as long as the watch.
  /// Bytes beyond the longest valid key affect no comparison with a key, and are dropped.
  private static func bound(_ field: ProtobufReader.Field) throws(GRPCStatus) -> Bytes {
    Array(try field.bytes().prefix(SizeLimits.boundBytes + 1))[...]
  }

  /// Accepts both the packed and the unpacked encoding, as protobuf requires.
  private mutating func decodeFilters(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.value {
    case .number(let number): filter(number)
    case .bytes(let packed): for byte in packed { filter(UInt64(byte)) }
    case .fixed: throw .malformed("wrong wire type of field \(field.number)")
    }
  }

  private mutating func filter(_ number: UInt64) {
    if number == 0 { wantsPuts = false }
    if number == 1 { wantsDeletes = false }
  }

  /// - Parameter progress: the interval of progress notifications, in milliseconds.
  func query(progress: UInt32) throws(GRPCStatus) -> WatchQuery {
    var query = WatchQuery(
      range: try span.rangeAllowingEmptyKey(), from: start > 0 ? Revision(UInt64(start)) : nil,
      wantsPuts: wantsPuts, wantsDeletes: wantsDeletes, wantsPrevious: wantsPrevious,
      progress: wantsProgress ? progress : nil)
    query.inOperationOrder = true
    return query
  }
}

/// A message sent to the client on a watch stream.
struct WatchResponse {
  var header: EtcdResponseHeader
  var id: Int64
  var isCreated = false
  var isCancelled = false
  var compacted: Revision?
  var reason = ""
  var isFragment = false
  var revisions: [RevisionEvents] = []
  /// Already encoded events, which are written before `revisions`.
  var encodedEvents: [[UInt8]] = []

  /// Encodes events as the `events` field of a response.
  static func encoded(_ revision: RevisionEvents) -> [UInt8] {
    var writer = ProtobufWriter(capacity: revision.fieldsSize)
    writer.write(11, revision)
    return writer.bytes
  }

  var message: ProtobufWriter {
    var writer = ProtobufWriter(capacity: revisions.reduce(64) { $0 + $1.fieldsSize })
    writer.write(header)
    writer.write(2, id)
    writer.write(3, isCreated)
    writer.write(4, isCancelled)
    writer.write(5, compacted?.number ?? 0)
    writer.write(6, reason)
    writer.write(7, isFragment)
    for fields in encodedEvents { writer.splice(fields) }
    for revision in revisions { writer.write(11, revision) }
    return writer
  }
}
