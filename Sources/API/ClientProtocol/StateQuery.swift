package import BinaryCodec
public import RaftTypes

/// A read-only query other than a key range.
package enum StateQuery: Hashable, Sendable {
  /// A lease's remaining TTL and one page of its keys, starting after `keysAfter`.
  case lease(LeaseID, keysAfter: Bytes = [])
  /// Lists the leases whose ID is greater than `after`, in ascending order.
  case leases(after: LeaseID?)
  /// The status of the write with this idempotency key, first sent `sentAgo` milliseconds ago.
  case operation(Bytes, sentAgo: UInt64)
  /// Reads several keys at a single revision.
  case keys([Bytes])
  /// The store's revision at the given time.
  case revision(at: LogTime)
  /// The time at which the given revision was written.
  case writing(of: Revision)
  case history(KeyHistoryQuery)
  /// All users, roles and permissions.
  case usersAndRoles
  /// Like `usersAndRoles`, but lists at most the named user and the named role.
  case auth(user: String? = nil, role: String? = nil)
}

/// The result of a `StateQuery`.
public enum StateQueryResult: Hashable, Sendable {
  /// - Parameter more: Whether the lease has more keys after this page.
  case lease(LeaseView, more: Bool)
  /// - Parameter more: Whether more leases follow this page.
  case leases([LeaseView], more: Bool)
  case operation(IdempotentWriteStatus)
  /// The keys in request order, omitting those that do not exist.
  case keys(RangeResult)
  /// A revision and its write time, or nil if that is no longer recorded.
  case moment(RevisionTimestamp?)
  case history(KeyHistoryPage)
  case auth(AuthView)
}

/// A revision and the second in which it was written.
public struct RevisionTimestamp: Hashable, Sendable {
  public let revision: Revision
  /// The write time, rounded down to a whole second.
  public let time: LogTime

  public init(revision: Revision, time: LogTime) {
    self.revision = revision
    self.time = time
  }
}

extension StateQuery {
  private enum WireTag {
    static let lease: UInt8 = 1
    static let leases: UInt8 = 2
    static let operation: UInt8 = 3
    static let keys: UInt8 = 4
    static let revision: UInt8 = 5
    static let writeTime: UInt8 = 6
    static let permissions: UInt8 = 7
    static let auth: UInt8 = 8
    static let history: UInt8 = 9
  }

  var encodedSize: Int {
    switch self {
    case .leases, .revision, .writing, .usersAndRoles: 9
    case .auth(let user, let role): 11 + (user?.utf8.count ?? 0) + (role?.utf8.count ?? 0)
    case .history(let query): 1 + query.encodedSize
    case .lease(_, let key): 13 + key.count
    case .operation(let name, _): 13 + name.count
    case .keys(let keys): keys.reduce(5) { $0 + 4 + $1.count }
    }
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .lease(let lease, let key):
      writer.write(WireTag.lease)
      writer.write(lease.number)
      writer.write(sized: key)
    case .leases(let after):
      writer.write(WireTag.leases)
      writer.write(after?.number ?? 0)
    case .operation(let name, let sentAgo):
      writer.write(WireTag.operation)
      writer.write(sized: name)
      writer.write(sentAgo)
    case .keys(let keys):
      writer.write(WireTag.keys)
      writer.write(UInt32(keys.count))
      for key in keys { writer.write(sized: key) }
    case .revision(let time):
      writer.write(WireTag.revision)
      writer.write(time.milliseconds)
    case .writing(let revision):
      writer.write(WireTag.writeTime)
      writer.write(revision.number)
    case .history(let query):
      writer.write(WireTag.history)
      query.write(to: &writer)
    case .usersAndRoles: writer.write(WireTag.permissions)
    case .auth(let user, let role):
      writer.write(WireTag.auth)
      for name in [user, role] { writer.write(optional: name) { $0.write(text: $1) } }
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case WireTag.lease:
      let lease = LeaseID(try reader.readUInt64())
      self = .lease(lease, keysAfter: try reader.readSized(limit: Limits.bytes))
    case WireTag.leases:
      let after = try reader.readUInt64()
      self = .leases(after: after == 0 ? nil : LeaseID(after))
    case WireTag.operation:
      let name = try reader.readSized(limit: Limits.name)
      self = .operation(name, sentAgo: try reader.readUInt64())
    case WireTag.keys:
      var keys: [Bytes] = []
      for _ in 0..<(try reader.readCount(limit: Limits.steps)) {
        keys.append(try reader.readSized(limit: Limits.bytes))
      }
      self = .keys(keys)
    case WireTag.revision: self = .revision(at: LogTime(milliseconds: try reader.readUInt64()))
    case WireTag.writeTime: self = .writing(of: Revision(try reader.readUInt64()))
    case WireTag.history: self = .history(try KeyHistoryQuery(from: &reader))
    case WireTag.permissions: self = .usersAndRoles
    case WireTag.auth:
      let user = try reader.readBool() ? try reader.readText(limit: Limits.userName) : nil
      let role = try reader.readBool() ? try reader.readText(limit: Limits.userName) : nil
      self = .auth(user: user, role: role)
    default: throw .unknown("question", value: UInt64(code))
    }
  }
}

extension StateQueryResult {
  private enum WireTag {
    static let lease: UInt8 = 1
    static let leases: UInt8 = 2
    static let operation: UInt8 = 3
    static let keys: UInt8 = 4
    static let timestamp: UInt8 = 5
    static let permissions: UInt8 = 6
    static let history: UInt8 = 7
  }

  var encodedSize: Int {
    switch self {
    case .lease(let lease, _): 2 + lease.encodedSize
    case .leases(let leases, _): leases.reduce(6) { $0 + $1.encodedSize }
    case .operation: 10
    case .keys(let found): 1 + found.encodedSize
    case .moment: 18
    case .history(let page): 1 + page.encodedSize
    case .auth(let permissions): 1 + permissions.encodedSize
    }
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .lease(let lease, let more):
      writer.write(WireTag.lease)
      writer.write(more)
      lease.write(to: &writer)
    case .leases(let leases, let more):
      writer.write(WireTag.leases)
      writer.write(more)
      writer.write(UInt32(leases.count))
      for lease in leases { lease.write(to: &writer) }
    case .operation(let status):
      writer.write(WireTag.operation)
      status.write(to: &writer)
    case .keys(let found):
      writer.write(WireTag.keys)
      found.write(to: &writer)
    case .moment(let timestamp):
      writer.write(WireTag.timestamp)
      writer.write(optional: timestamp) {
        $0.write($1.revision.number)
        $0.write($1.time.milliseconds)
      }
    case .history(let page):
      writer.write(WireTag.history)
      page.write(to: &writer)
    case .auth(let permissions):
      writer.write(WireTag.permissions)
      permissions.write(to: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case WireTag.lease:
      let more = try reader.readBool()
      self = .lease(try LeaseView(from: &reader), more: more)
    case WireTag.leases:
      let more = try reader.readBool()
      var leases: [LeaseView] = []
      for _ in 0..<(try reader.readCount(limit: Limits.leases)) {
        leases.append(try LeaseView(from: &reader))
      }
      self = .leases(leases, more: more)
    case WireTag.operation: self = .operation(try IdempotentWriteStatus(from: &reader))
    case WireTag.keys: self = .keys(try RangeResult(from: &reader))
    case WireTag.permissions: self = .auth(try AuthView(from: &reader))
    case WireTag.history: self = .history(try KeyHistoryPage(from: &reader))
    case WireTag.timestamp:
      guard try reader.readBool() else {
        self = .moment(nil)
        return
      }
      let revision = Revision(try reader.readUInt64())
      self = .moment(
        RevisionTimestamp(revision: revision, time: LogTime(milliseconds: try reader.readUInt64())))
    default: throw .unknown("finding", value: UInt64(code))
    }
  }
}
