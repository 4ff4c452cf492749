internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

/// Readers of single values that several routes share.
extension Request {
  /// What is asked of the node for this request, with what the request demands of the answer.
  func call(_ asked: ClientRequest, _ limits: Limits) throws(ClientError) -> ClientCall {
    let wait = try span(.wait).map { UInt32(clamping: min($0, 60_000)) }
    let timeout = try timeout(limits) ?? wait ?? limits.timeoutMilliseconds
    return ClientCall(
      asked, minIndex: fields.minIndex, timeoutMilliseconds: timeout, caller: caller)
  }

  /// How long the client waits for the answer, in milliseconds; nil when it does not say.
  func timeout(_ limits: Limits) throws(ClientError) -> UInt32? {
    try parameters.number(.timeout, atMost: limits.timeoutMillisecondsMost)
  }

  /// The range of `prefix=` or of `start=` and `end=`; nil when none is given.
  func range() throws(ClientError) -> KeyRange? {
    try KeyRange(
      prefix: parameters[.prefix], start: parameters[.start], end: parameters[.end])
  }

  func lease() throws(ClientError) -> LeaseID? {
    guard let number = try parameters.number(.lease) else { return nil }
    guard number > 0 else { throw .badRequest("lease must be the number of a lease") }
    return LeaseID(number)
  }

  /// A write, with what the request makes it depend on. It is encoded here, once.
  func command(_ operation: Command.Operation) -> ClientRequest {
    guard let reservations = fields.reservations else { return .command(operation) }
    return .write(
      Command(operation, key: operationKey(of: operation), lock: reservations.lock).encoded()[...])
  }

  /// Under which the write is done once; nil when the client gave none.
  func operationKey(of operation: Command.Operation) -> OperationKey? {
    fields.reservations?.name.map { OperationKey(name: $0, of: operation) }
  }

  /// A span of time as people write it: `30s`, `500ms`, `5m`, `1h`, or milliseconds alone.
  func span(_ parameter: Parameter) throws(ClientError) -> UInt64? {
    guard let text = parameters[parameter] else { return nil }
    guard let milliseconds = Duration.milliseconds(text) else {
      throw .badRequest("\(parameter.name) is a time such as 30s, 500ms, 5m or 1h")
    }
    return milliseconds
  }

  func consistency() throws(ClientError) -> Consistency {
    guard let name = parameters[.consistency] else { return .linearizable }
    switch String(decoding: name, as: UTF8.self) {
    case "linearizable": return .linearizable
    case "lease": return .lease
    case "stale": return .stale
    default: throw .badRequest("consistency is linearizable, lease or stale")
    }
  }

  func order() throws(ClientError) -> RangeQuery.Order {
    guard let name = parameters[.order] else { return .ascending }
    return try RangeQuery.Order(name: String(decoding: name, as: UTF8.self))
  }

  /// The number that the body `{"name":N}` holds; nil when it, or the whole body, is missing.
  func number(_ name: String) throws(ClientError) -> UInt64? {
    guard !body.isEmpty else { return nil }
    do throws(JSONFault) {
      var scanner = JSONScanner(body)
      var number: UInt64?
      try scanner.beginObject()
      while let member = try scanner.nextMember() {
        guard member == name else { throw .expected("only the member '\(name)'", at: 0) }
        number = try scanner.readUInt64()
      }
      try scanner.finish()
      return number
    } catch {
      throw .badRequest("the body is not {\"\(name)\":N}: \(error)")
    }
  }
}

extension ClientRequest {
  /// A write. It is encoded here, once.
  static func command(_ operation: Command.Operation) -> ClientRequest {
    .write(Command(operation).encoded()[...])
  }
}

extension KeyRange {
  /// - Throws: `badRequest` when the names contradict each other or the range is upside down.
  init?(prefix: Bytes?, start: Bytes?, end: Bytes?) throws(ClientError) {
    switch (prefix, start, end) {
    case (nil, nil, nil): return nil
    case (let prefix?, nil, nil): self = .prefix(prefix)
    case (nil, let start?, nil): self.init(start: start, end: .unbounded)
    case (nil, let start, let end?):
      let first = start ?? []
      guard first.lexicographicallyPrecedes(end) else {
        throw .badRequest("start must lie before end")
      }
      self.init(start: first, end: .before(end))
    case (_?, _, _): throw .badRequest("give prefix, or start and end, not both")
    }
  }
}

extension RangeQuery.Order {
  init(name: String) throws(ClientError) {
    switch name {
    case "ascending", "asc": self = .ascending
    case "descending", "desc": self = .descending
    default: throw .badRequest("order is ascending or descending")
    }
  }
}
