internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

/// Records who created each revision, in two bytes per revision.
///
/// Revisions refer to the table's own list of users, because the history must outlive a user and
/// must not be attributed to a later one with the same name.
struct RevisionAuthorTable: ReplicatedMetadataTable {
  private struct User: Sendable {
    let name: String
    /// The store's revision when the user was removed, or 0 while it exists.
    var removedAt: UInt64 = 0

    func write(id: UInt16, to writer: inout ByteWriter) {
      writer.write(id)
      writer.write(text: name)
      writer.write(removedAt)
    }
  }

  /// The author IDs of consecutive revisions, from a multiple of `Limits.authorBlockRevisions`.
  private struct Block: Sendable {
    var ids = [UInt16](repeating: unknownID, count: Int(Limits.authorBlockRevisions))
    var hash: UInt64 = 0
  }

  static let name = SnapshotTableTag.authors
  static let version: UInt8 = 1
  private static let unknownID: UInt16 = 0
  private static let leaseExpiryID: UInt16 = 1

  /// By revision divided by the block size. A block exists only if it has a known author.
  private var blocks = ChunkedMap<UInt64, Block>()
  private var users = ChunkedMap<UInt16, User>()
  /// The IDs of the users that still exist. Derived from `users`.
  private var ids = ChunkedMap<String, UInt16>()
  private(set) var stateHash: UInt64 = 0

  func author(of revision: Revision) -> RevisionAuthor {
    let (number, offset) = Self.place(of: revision.number)
    let id = blocks[number]?.ids[offset] ?? Self.unknownID
    guard let user = users[id] else { return id == Self.leaseExpiryID ? .leaseExpiry : .unknown }
    return .user(user.name, isRemoved: user.removedAt != 0)
  }

  mutating func recordLeaseExpiry(at revision: Revision) {
    set(Self.leaseExpiryID, at: revision.number)
  }

  /// While all IDs are taken, the revisions of further users stay unknown.
  mutating func record(_ name: String, at revision: Revision) {
    if let id = ids[name] { return set(id, at: revision.number) }
    var lastTaken = Self.leaseExpiryID
    users.visit { id, _ in
      guard id - 1 == lastTaken else { return false }
      lastTaken = id
      return true
    }
    guard lastTaken < .max else { return }
    setUser(lastTaken + 1, to: User(name: name))
    set(lastTaken + 1, at: revision.number)
  }

  mutating func markRemoved(_ name: String, at revision: Revision) {
    guard let id = ids.remove(name) else { return }
    setUser(id, to: User(name: name, removedAt: revision.number))
  }

  /// Drops the blocks before the one with `revision`, and the removed users that only they used.
  mutating func compact(to revision: Revision) {
    let kept = Self.place(of: revision.number).block
    guard blocks.firstKey.map({ $0 < kept }) == true else { return }
    while let first = blocks.firstKey, first < kept {
      stateHash &-= blocks.remove(first)?.hash ?? 0
    }
    let unused = 1..<kept * Limits.authorBlockRevisions
    for (id, user) in users.map({ ($0, $1) }) where unused.contains(user.removedAt) {
      setUser(id, to: nil)
    }
  }

  private static func place(of revision: UInt64) -> (block: UInt64, offset: Int) {
    (revision / Limits.authorBlockRevisions, Int(revision % Limits.authorBlockRevisions))
  }

  private mutating func set(_ id: UInt16, at revision: UInt64) {
    var hash = StateHash(seed: 35)
    hash.combine(revision)
    hash.combine(UInt64(id))
    stateHash &+= hash.value
    let (number, offset) = Self.place(of: revision)
    if blocks[number] == nil { blocks[number] = Block() }
    blocks.update(number) { [hash] block in
      block.ids[offset] = id
      block.hash &+= hash.value
    }
  }

  private mutating func setUser(_ id: UInt16, to user: User?) {
    func hash(_ user: User?) -> UInt64 {
      user.map { user in StateHash.of(seed: 36) { user.write(id: id, to: &$0) } } ?? 0
    }
    stateHash &+= hash(user) &- hash(users[id])
    users[id] = user
    if let user, user.removedAt == 0 { ids[user.name] = id }
  }

  var itemCount: Int { users.count + blocks.count }

  /// Encodes the users, and then the blocks without their trailing unknown authors:
  ///
  ///     user:  id u16 | name | removed at u64
  ///     block: 0 u16 | number u64 | id u16 …
  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    users.visitAll { id, user in body { user.write(id: id, to: &$0) } }
    blocks.visitAll { number, block in
      body { writer in
        writer.write(Self.unknownID)
        writer.write(number)
        let last = block.ids.lastIndex { $0 != Self.unknownID } ?? 0
        for id in block.ids[...last] { writer.write(id) }
      }
    }
  }

  /// - Parameter newest: The store's revision.
  mutating func restoreItem(from reader: inout ByteReader, newest: Revision)
    throws(BinaryDecodingError)
  {
    let invalid = BinaryDecodingError.inconsistent("the authors of revisions are invalid")
    let userID = try reader.readUInt16()
    guard userID == Self.unknownID else {
      let name = try reader.readText(limit: Limits.authNameBytes)
      let user = User(name: name, removedAt: try reader.readUInt64())
      guard userID != Self.leaseExpiryID, users[userID] == nil,
        user.removedAt != 0 || ids[name] == nil
      else { throw invalid }
      return setUser(userID, to: user)
    }
    let (number, count) = (try reader.readUInt64(), UInt64(reader.remaining / 2))
    guard number <= Self.place(of: newest.number).block, blocks[number] == nil,
      count <= Limits.authorBlockRevisions
    else { throw invalid }
    let first = number * Limits.authorBlockRevisions
    for revision in first..<first + count {
      let id = try reader.readUInt16()
      guard revision <= newest.number, id <= Self.leaseExpiryID || users[id] != nil else {
        throw invalid
      }
      if id != Self.unknownID { set(id, at: revision) }
    }
  }
}

extension Store {
  /// Notes the author of the revision that `command` has just created.
  mutating func recordAuthor(of command: Command) {
    if case .lease(.pass) = command.operation {
      contents.authors.recordLeaseExpiry(at: contents.revision)
    } else if contents.auth.isEnabled, let name = command.caller?.name {
      contents.authors.record(name, at: contents.revision)
    }
  }
}
