internal import BinaryCodec
internal import ClientProtocol

/// Which keys a client means.
struct KeySpan: Hashable {
  var key: Bytes = []
  var end: Bytes = []

  /// - Throws: when there is no key.
  func range() throws(Status) -> KeyRange {
    guard !key.isEmpty else { throw .noKey }
    return try watched()
  }

  /// The same for a watch, which may begin with no key: with the first of all.
  func watched() throws(Status) -> KeyRange {
    guard key.count <= (end.isEmpty ? SizeLimits.keyBytes : SizeLimits.boundBytes) else {
      throw .tooLarge
    }
    if end.isEmpty { return .key(key) }
    return KeyRange(start: key, end: end == [0] ? .unbounded : .before(end))
  }

  /// Whether no key can lie in it.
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
  var modRevisions = Bounds()
  var createRevisions = Bounds()

  /// 0: there is no bound.
  struct Bounds {
    var least: Int64 = 0
    var most: Int64 = 0

    var isOpen: Bool { least == 0 && most == 0 }

    func admits(_ revision: Revision) -> Bool {
      (least == 0 || Int64(clamping: revision.number) >= least)
        && (most == 0 || Int64(clamping: revision.number) <= most)
    }
  }

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: span.key = try field.bytes()
    case 2: span.end = try field.bytes()
    case 3: limit = try field.int64()
    case 4: revision = try field.int64()
    case 5: order = try field.choice()
    case 6: target = try field.choice()
    case 7: isSerializable = try field.bool()
    case 8: keysOnly = try field.bool()
    case 9: countOnly = try field.bool()
    case 10: modRevisions.least = try field.int64()
    case 11: modRevisions.most = try field.int64()
    case 12: createRevisions.least = try field.int64()
    case 13: createRevisions.most = try field.int64()
    case _: break
    }
  }
}

struct PutRequest: RequestMessage {
  var key: Bytes = []
  var value: Bytes = []
  var lease: Int64 = 0
  var wantsPrevious = false
  var keepsValue = false
  var keepsLease = false

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: key = try field.bytes()
    case 2: value = try field.bytes()
    case 3: lease = try field.int64()
    case 4: wantsPrevious = try field.bool()
    case 5: keepsValue = try field.bool()
    case 6: keepsLease = try field.bool()
    case _: break
    }
  }
}

struct DeleteRangeRequest: RequestMessage {
  var span = KeySpan()
  var wantsPrevious = false

  mutating func take(_ field: FieldReader.Field) throws(Status) {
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
  /// The operand is the one that belongs to the target; an absent one is 0.
  var numbers: [Int: Int64] = [:]
  var value: Bytes = []

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: relation = try field.choice()
    case 2: target = try field.choice()
    case 3: span.key = try field.bytes()
    case 4, 5, 6, 8: numbers[field.number] = try field.int64()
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
  /// How deep it stands.
  private var depth = 1

  init() {}

  /// A transaction of one operation.
  init(_ step: Step) { success = [step] }

  private init(_ message: Bytes, depth: Int) throws(Status) {
    guard depth <= Limits.nesting else { throw .tooManySteps }
    self.depth = depth
    var reader = FieldReader(message)
    while let field = try reader.next() { try take(field) }
  }

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: compare.append(try CompareRequest(try field.bytes()))
    case 2: success.append(try readStep(try field.bytes()))
    case 3: failure.append(try readStep(try field.bytes()))
    case _: break
    }
  }

  private func readStep(_ message: Bytes) throws(Status) -> Step {
    var step = Step.none
    var reader = FieldReader(message)
    while let field = try reader.next() {
      switch field.number {
      case 1: step = .range(try RangeRequest(try field.bytes()))
      case 2: step = .put(try PutRequest(try field.bytes()))
      case 3: step = .delete(try DeleteRangeRequest(try field.bytes()))
      case 4: step = .transaction(try TxnRequest(try field.bytes(), depth: depth + 1))
      case _: break
      }
    }
    return step
  }
}

struct CompactionRequest: RequestMessage {
  var revision: Int64 = 0
  /// Answer only when the old versions are gone.
  var isPhysical = false

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: revision = try field.int64()
    case 2: isPhysical = try field.bool()
    case _: break
    }
  }
}
