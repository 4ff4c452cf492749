public import BinaryCodec
public import RaftTypes

/// A question about the state that no range answers.
public enum Examination: Hashable, Sendable {
  /// How much of its time a lease has left, and its keys behind this one, some at a time.
  case lease(LeaseID, keysAfter: Bytes = [])
  /// The leases behind this one, ascending.
  case leases(after: LeaseID?)
  /// What became of the write of that name, which was first sent so many milliseconds ago.
  case operation(Bytes, sentAgo: UInt64)
  /// Some keys, all as they are at one moment.
  case keys([Bytes])
  /// Which revision the store had then.
  case revision(at: LogTime)
  /// When that revision was written.
  case writing(of: Revision)
  /// Who may do what.
  case rights
}

/// The answer.
public enum Finding: Hashable, Sendable {
  /// - Parameter more: it has more keys behind them.
  case lease(LeaseView, more: Bool)
  /// - Parameter more: there are more behind them.
  case leases([LeaseView], more: Bool)
  case operation(OperationFate)
  /// In the order of the question, without those that do not exist.
  case keys(RangeResult)
  /// Nil: nobody knows any more.
  case moment(Moment?)
  case rights(RightsView)
}

/// A revision and the second in which it was written.
public struct Moment: Hashable, Sendable {
  public let revision: Revision
  /// The beginning of the second.
  public let time: LogTime

  public init(revision: Revision, time: LogTime) {
    self.revision = revision
    self.time = time
  }
}

extension Examination {
  private enum Code {
    static let lease: UInt8 = 1
    static let leases: UInt8 = 2
    static let operation: UInt8 = 3
    static let keys: UInt8 = 4
    static let revision: UInt8 = 5
    static let writing: UInt8 = 6
    static let rights: UInt8 = 7
  }

  var encodedSize: Int {
    switch self {
    case .leases, .revision, .writing, .rights: 9
    case .lease(_, let key): 13 + key.count
    case .operation(let name, _): 13 + name.count
    case .keys(let keys): keys.reduce(5) { $0 + 4 + $1.count }
    }
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .lease(let lease, let key):
      writer.write(Code.lease)
      writer.write(lease.number)
      writer.write(sized: key)
    case .leases(let after):
      writer.write(Code.leases)
      writer.write(after?.number ?? 0)
    case .operation(let name, let sentAgo):
      writer.write(Code.operation)
      writer.write(sized: name)
      writer.write(sentAgo)
    case .keys(let keys):
      writer.write(Code.keys)
      writer.write(UInt32(keys.count))
      for key in keys { writer.write(sized: key) }
    case .revision(let time):
      writer.write(Code.revision)
      writer.write(time.milliseconds)
    case .writing(let revision):
      writer.write(Code.writing)
      writer.write(revision.number)
    case .rights: writer.write(Code.rights)
    }
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    let code = try reader.readUInt8()
    switch code {
    case Code.lease:
      let lease = LeaseID(try reader.readUInt64())
      self = .lease(lease, keysAfter: try reader.readSized(limit: Limits.bytes))
    case Code.leases:
      let after = try reader.readUInt64()
      self = .leases(after: after == 0 ? nil : LeaseID(after))
    case Code.operation:
      let name = try reader.readSized(limit: Limits.name)
      self = .operation(name, sentAgo: try reader.readUInt64())
    case Code.keys:
      var keys: [Bytes] = []
      for _ in 0..<(try reader.readCount(limit: Limits.steps)) {
        keys.append(try reader.readSized(limit: Limits.bytes))
      }
      self = .keys(keys)
    case Code.revision: self = .revision(at: LogTime(milliseconds: try reader.readUInt64()))
    case Code.writing: self = .writing(of: Revision(try reader.readUInt64()))
    case Code.rights: self = .rights
    default: throw .unknown("question", value: UInt64(code))
    }
  }
}

extension Finding {
  private enum Code {
    static let lease: UInt8 = 1
    static let leases: UInt8 = 2
    static let operation: UInt8 = 3
    static let keys: UInt8 = 4
    static let moment: UInt8 = 5
    static let rights: UInt8 = 6
  }

  var encodedSize: Int {
    switch self {
    case .lease(let lease, _): 2 + lease.encodedSize
    case .leases(let leases, _): leases.reduce(6) { $0 + $1.encodedSize }
    case .operation: 10
    case .keys(let found): 1 + found.encodedSize
    case .moment: 18
    case .rights(let rights): 1 + rights.encodedSize
    }
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .lease(let lease, let more):
      writer.write(Code.lease)
      writer.write(more)
      lease.write(to: &writer)
    case .leases(let leases, let more):
      writer.write(Code.leases)
      writer.write(more)
      writer.write(UInt32(leases.count))
      for lease in leases { lease.write(to: &writer) }
    case .operation(let fate):
      writer.write(Code.operation)
      fate.write(to: &writer)
    case .keys(let found):
      writer.write(Code.keys)
      found.write(to: &writer)
    case .moment(let moment):
      writer.write(Code.moment)
      writer.write(optional: moment) {
        $0.write($1.revision.number)
        $0.write($1.time.milliseconds)
      }
    case .rights(let rights):
      writer.write(Code.rights)
      rights.write(to: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    let code = try reader.readUInt8()
    switch code {
    case Code.lease:
      let more = try reader.readBool()
      self = .lease(try LeaseView(from: &reader), more: more)
    case Code.leases:
      let more = try reader.readBool()
      var leases: [LeaseView] = []
      for _ in 0..<(try reader.readCount(limit: Limits.leases)) {
        leases.append(try LeaseView(from: &reader))
      }
      self = .leases(leases, more: more)
    case Code.operation: self = .operation(try OperationFate(from: &reader))
    case Code.keys: self = .keys(try RangeResult(from: &reader))
    case Code.rights: self = .rights(try RightsView(from: &reader))
    case Code.moment:
      guard try reader.readBool() else {
        self = .moment(nil)
        return
      }
      let revision = Revision(try reader.readUInt64())
      self = .moment(
        Moment(revision: revision, time: LogTime(milliseconds: try reader.readUInt64())))
    default: throw .unknown("finding", value: UInt64(code))
    }
  }
}
