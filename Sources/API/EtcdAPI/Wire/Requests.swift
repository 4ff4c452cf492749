internal import BinaryCodec
internal import ClientProtocol

/// The `key` and `range_end` fields of an etcd request.
struct KeySpan: Hashable {
  var key: Bytes = []
  var end: Bytes = []

  /// - Throws: If the key is empty or too long.
  func range() throws(GRPCStatus) -> KeyRange {
    guard !key.isEmpty else { throw .noKey }
    return try rangeAllowingEmptyKey()
  }

  /// Like `range()`, but for watches and permissions, where an empty key means the start of the key
  /// space.
  func rangeAllowingEmptyKey() throws(GRPCStatus) -> KeyRange {
    guard key.count <= (end.isEmpty ? SizeLimits.keyBytes : SizeLimits.boundBytes) else {
      throw .tooLarge
    }
    // Copies, because a slice would keep the whole message for as long as the call is queued.
    let start = Array(key)[...]
    if end.isEmpty { return .key(start) }
    return KeyRange(start: start, end: end == [0] ? .unbounded : .before(Array(end)[...]))
  }

  /// Whether the range cannot contain any key.
  var isEmpty: Bool { !end.isEmpty && end != [0] && !key.lexicographicallyPrecedes(end) }
}

struct RangeRequest: RequestMessage {
  var span = KeySpan()
  var limit: Int64 = 0
  var revision: Int64 = 0
  var order = 0
  var target = 0
  var isSerializable = false
  var keysOnly = false
  var countOnly = false
  var modRevisions = RevisionBounds()
  var createRevisions = RevisionBounds()

  /// An inclusive revision filter. A bound of 0 means unbounded.
  struct RevisionBounds {
    var minimum: Int64 = 0
    var maximum: Int64 = 0

    var isUnbounded: Bool { minimum == 0 && maximum == 0 }

    func contains(_ revision: Revision) -> Bool {
      (minimum == 0 || Int64(clamping: revision.number) >= minimum)
        && (maximum == 0 || Int64(clamping: revision.number) <= maximum)
    }
  }

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: span.key = try field.bytes()
    case 2: span.end = try field.bytes()
    case 3: limit = try field.int64()
    case 4: revision = try field.int64()
    case 5: order = try field.enumValue()
    case 6: target = try field.enumValue()
    case 7: isSerializable = try field.bool()
    case 8: keysOnly = try field.bool()
    case 9: countOnly = try field.bool()
    case 10: modRevisions.minimum = try field.int64()
    case 11: modRevisions.maximum = try field.int64()
    case 12: createRevisions.minimum = try field.int64()
    case 13: createRevisions.maximum = try field.int64()
    case _: break
    }
  }
}

struct PutRequest: RequestMessage {
  var key: Bytes = []
  var value: Bytes = []
  var lease: Int64 = 0
  var wantsPrevious = false
  var ignoreValue = false
  var ignoreLease = false

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: key = try field.bytes()
    case 2: value = try field.bytes()
    case 3: lease = try field.int64()
    case 4: wantsPrevious = try field.bool()
    case 5: ignoreValue = try field.bool()
    case 6: ignoreLease = try field.bool()
    case _: break
    }
  }
}

struct DeleteRangeRequest: RequestMessage {
  var span = KeySpan()
  var wantsPrevious = false

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: span.key = try field.bytes()
    case 2: span.end = try field.bytes()
    case 3: wantsPrevious = try field.bool()
    case _: break
    }
  }
}

struct CompareRequest: RequestMessage {
  var relation = 0
  var target = 0
  var span = KeySpan()
  /// The integer operands, indexed by target and stored inline. A JSON client may send several.
  var operands = SIMD8<Int64>()
  var value: Bytes = []

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: relation = try field.enumValue()
    case 2: target = try field.enumValue()
    case 3: span.key = try field.bytes()
    case 4, 5, 6, 8: operands[field.number - 4] = try field.int64()
    case 7: value = try field.bytes()
    case 64: span.end = try field.bytes()
    case _: break
    }
  }
}

struct TxnRequest: RequestMessage {
  enum Step {
    case none
    case range(RangeRequest)
    case put(PutRequest)
    case delete(DeleteRangeRequest)
    case transaction(TxnRequest)
  }

  var compare: [CompareRequest] = []
  var success: [Step] = []
  var failure: [Step] = []
  /// The nesting depth; 1 for the outermost transaction.
  private var depth = 1
  /// How many more comparisons and operations the outermost transaction may have.
  private var remainingSteps = Limits.commandSteps

  init() {}

  /// A transaction of one operation.
  init(_ step: Step) { success = [step] }

  private init(_ message: Bytes, depth: Int, remainingSteps: Int) throws(GRPCStatus) {
    guard depth <= Limits.nesting else { throw .tooManySteps }
    (self.depth, self.remainingSteps) = (depth, remainingSteps)
    var reader = ProtobufReader(message)
    while let field = try reader.next() { try decodeField(field) }
  }

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    if field.number <= 3 { remainingSteps -= 1 }
    guard remainingSteps >= 0 else { throw .tooManySteps }
    switch field.number {
    case 1: compare.append(try CompareRequest(try field.bytes()))
    case 2: success.append(try readStep(try field.bytes()))
    case 3: failure.append(try readStep(try field.bytes()))
    case _: break
    }
  }

  private mutating func readStep(_ message: Bytes) throws(GRPCStatus) -> Step {
    var step = Step.none
    var reader = ProtobufReader(message)
    while let field = try reader.next() {
      switch field.number {
      case 1: step = .range(try RangeRequest(try field.bytes()))
      case 2: step = .put(try PutRequest(try field.bytes()))
      case 3: step = .delete(try DeleteRangeRequest(try field.bytes()))
      case 4:
        step = .transaction(
          try TxnRequest(try field.bytes(), depth: depth + 1, remainingSteps: remainingSteps))
      case _: break
      }
    }
    if case .transaction(let nested) = step { remainingSteps = nested.remainingSteps }
    return step
  }
}

struct CompactionRequest: RequestMessage {
  var revision: Int64 = 0
  /// etcd's `physical` flag, which requests a response only after old versions are removed.
  var isPhysical = false

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: revision = try field.int64()
    case 2: isPhysical = try field.bool()
    case _: break
    }
  }
}
