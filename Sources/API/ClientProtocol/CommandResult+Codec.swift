public import BinaryCodec

extension CommandResult: BinaryCoded {
  private enum WireTag {
    static let put: UInt8 = 1
    static let deleted: UInt8 = 2
    static let transaction: UInt8 = 3
    static let compacted: UInt8 = 4
    static let session: UInt8 = 5
    static let rejected: UInt8 = 6
    static let lease: UInt8 = 7
    static let renewed: UInt8 = 8
    static let added: UInt8 = 9
    static let settled: UInt8 = 10
    static let permissionsChanged: UInt8 = 11
    static let quotaChanged: UInt8 = 12
    static let serviceChanged: UInt8 = 32
  }

  public var encodedSize: Int {
    switch outcome {
    case .put(let previous): 10 + (previous?.encodedSize ?? 0)
    case .deleted(_, let previous): 17 + previous.encodedSize
    case .transaction(let result): 9 + result.encodedSize
    case .compacted, .session, .refused, .added, .settled, .serviceChanged, .authChanged,
      .quotaChanged:
      18
    case .lease(let lease): 9 + lease.encodedSize
    case .renewed(let ttls): 13 + 8 * ttls.count
    }
  }

  public func write(to writer: inout ByteWriter) {
    writer.write(revision.number)
    switch outcome {
    case .put(let previous):
      writer.write(WireTag.put)
      writer.write(optional: previous) { $1.write(to: &$0) }
    case .deleted(let count, let previous):
      writer.write(WireTag.deleted)
      writer.write(count)
      previous.write(to: &writer)
    case .transaction(let result):
      writer.write(WireTag.transaction)
      result.write(to: &writer)
    case .compacted: writer.write(WireTag.compacted)
    case .session(let id):
      writer.write(WireTag.session)
      writer.write(id)
    case .lease(let lease):
      writer.write(WireTag.lease)
      lease.write(to: &writer)
    case .renewed(let ttls):
      writer.write(WireTag.renewed)
      writer.write(UInt32(ttls.count))
      for ttl in ttls { writer.write(ttl) }
    case .added(let number):
      writer.write(WireTag.added)
      writer.write(UInt64(bitPattern: number))
    case .settled(let status):
      writer.write(WireTag.settled)
      status.write(to: &writer)
    case .serviceChanged: writer.write(WireTag.serviceChanged)
    case .quotaChanged: writer.write(WireTag.quotaChanged)
    case .authChanged: writer.write(WireTag.permissionsChanged)
    case .refused(let rejection):
      writer.write(WireTag.rejected)
      rejection.write(to: &writer)
    }
  }

  public init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let revision = Revision(try reader.readUInt64())
    self.init(revision: revision, outcome: try Self.readOutcome(from: &reader))
  }

  private static func readOutcome(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> Outcome {
    let code = try reader.readUInt8()
    switch code {
    case WireTag.put:
      return .put(previous: try reader.readBool() ? try KeyValue(from: &reader) : nil)
    case WireTag.deleted:
      let count = try reader.readUInt64()
      return .deleted(count: count, previous: try [KeyValue](from: &reader))
    case WireTag.transaction:
      var budget = Limits.steps
      return .transaction(
        try TransactionResult(from: &reader, nesting: 1, budget: &budget))
    case WireTag.compacted: return .compacted
    case WireTag.session: return .session(try reader.readUInt64())
    case WireTag.rejected: return .refused(try StoreRejection(from: &reader))
    case WireTag.lease: return .lease(try LeaseView(from: &reader))
    case WireTag.renewed:
      var ttls: [UInt64] = []
      for _ in 0..<(try reader.readCount(limit: Limits.leases)) {
        ttls.append(try reader.readUInt64())
      }
      return .renewed(ttls)
    case WireTag.added: return .added(Int64(bitPattern: try reader.readUInt64()))
    case WireTag.settled: return .settled(try IdempotentWriteStatus(from: &reader))
    case WireTag.quotaChanged: return .quotaChanged
    case WireTag.serviceChanged: return .serviceChanged
    case WireTag.permissionsChanged: return .authChanged
    default: throw .unknown("outcome", value: UInt64(code))
    }
  }
}

extension TransactionResult {
  private enum WireTag {
    static let put: UInt8 = 1
    static let deleted: UInt8 = 2
    static let range: UInt8 = 3
    static let transaction: UInt8 = 4
  }

  var encodedSize: Int {
    steps.reduce(5) { sum, step in
      switch step {
      case .put(let previous): sum + 2 + (previous?.encodedSize ?? 0)
      case .deleted(_, let previous): sum + 9 + previous.encodedSize
      case .range(let result): sum + 1 + result.encodedSize
      case .transaction(let inner): sum + 1 + inner.encodedSize
      }
    }
  }

  func write(to writer: inout ByteWriter) {
    writer.write(succeeded)
    writer.write(UInt32(steps.count))
    for step in steps {
      switch step {
      case .put(let previous):
        writer.write(WireTag.put)
        writer.write(optional: previous) { $1.write(to: &$0) }
      case .deleted(let count, let previous):
        writer.write(WireTag.deleted)
        writer.write(count)
        previous.write(to: &writer)
      case .range(let result):
        writer.write(WireTag.range)
        result.write(to: &writer)
      case .transaction(let inner):
        writer.write(WireTag.transaction)
        inner.write(to: &writer)
      }
    }
  }

  init(
    from reader: inout ByteReader, nesting: Int, budget: inout Int
  ) throws(BinaryDecodingError) {
    guard nesting <= Limits.nesting else {
      throw .tooLong(length: nesting, limit: Limits.nesting)
    }
    let succeeded = try reader.readBool()
    let count = try reader.readCount(limit: budget)
    budget -= count
    var steps: [StepResult] = []
    for _ in 0..<count {
      let code = try reader.readUInt8()
      switch code {
      case WireTag.put:
        steps.append(
          .put(previous: try reader.readBool() ? try KeyValue(from: &reader) : nil))
      case WireTag.deleted:
        let deleted = try reader.readUInt64()
        steps.append(.deleted(count: deleted, previous: try [KeyValue](from: &reader)))
      case WireTag.range: steps.append(.range(try RangeResult(from: &reader)))
      case WireTag.transaction:
        steps.append(
          .transaction(
            try TransactionResult(from: &reader, nesting: nesting + 1, budget: &budget)))
      default: throw .unknown("step result", value: UInt64(code))
      }
    }
    self.init(succeeded: succeeded, steps: steps)
  }
}
