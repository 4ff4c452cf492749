import BinaryCodec
import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes

@testable import KeyValueStore

/// Seeded commands whose fields are mostly as large as they may be, or one byte less. Names come
/// from small pools, so that commands of different kinds meet.
struct CommandsAtLimits {
  private var dice: Dice
  private let keys: [Bytes]
  /// Of idempotency keys, and of the writes that are settled.
  private var operationNumber = 0

  static let admin = name("admin")
  static let password = PasswordRecord(
    salt: Bytes(repeating: 0xff, count: 64), cost: .max, passes: .max,
    publicKey: Bytes(repeating: 0, count: 64))
  private static let lock = Bytes(repeating: 0xfe, count: 1024)

  init(seed: UInt64) {
    dice = Dice(seed: seed)
    let fills: [UInt8] = [0, 0x22, 0xff]
    keys = fills.flatMap { fill in
      [1, SizeLimits.keyBytes - 1, SizeLimits.keyBytes].map { Bytes(repeating: fill, count: $0) }
    }
  }

  /// The longest name of a user or role.
  static func name(_ start: String) -> String {
    start + String(repeating: "~", count: 128 - start.utf8.count)
  }

  /// The largest definition that the log can hold.
  static func service(_ number: UInt8) -> ServiceAddress {
    let text = String(repeating: "s", count: 1024)
    var service = ServiceAddress(address(number), name: text, policy: .follow)
    (service.interface, service.hook, service.apart) = (text, text, text)
    service.nodes = (0..<256).map { NodeID(.max - $0) }
    service.check = HealthCheck(.https(address(1), port: .max, path: text))
    service.failback = TimeSpan(nanoseconds: .max)
    return service
  }

  private static func address(_ number: UInt8) -> IPAddress {
    guard let address = IPAddress(bytes: Bytes(repeating: 0x20, count: 15) + [number]) else {
      preconditionFailure("16 bytes are an IPv6 address")
    }
    return address
  }

  mutating func pick<Element>(_ elements: [Element]) -> Element {
    elements[Int(dice.below(UInt64(elements.count)))]
  }

  mutating func shuffled<Element>(_ elements: [Element]) -> [Element] {
    elements.map { (dice.next(), $0) }.sorted { $0.0 < $1.0 }.map(\.1)
  }

  /// Commands that end in one of this kind, and that prepare what it needs.
  mutating func commands(_ kind: CommandKind, on store: Store) -> [Command] {
    operations(kind, store).enumerated().map { place, operation in
      var command = Command(operation)
      command.caller = pick([Caller.cluster, .user(Self.admin, password: 0)])
      if case .session = operation { return command }
      if dice.chance(1, in: 2) {
        command.key = OperationKey(name: operationName(), fingerprint: dice.next())
        operationNumber += 1
      }
      if let session = store.contents.sessions.sessions.values.first, dice.chance(1, in: 2) {
        let sequence = store.appliedIndex.number + UInt64(place)
        command.stamp = SessionStamp(session: session.id, sequence: sequence)
      }
      return command
    }
  }

  /// The entries that are no commands and leave state: claims of the virtual IP.
  mutating func claim() -> [Payload] {
    let claim = AddressClaim(
      node: NodeID(.max), tier: pick(AddressTier.allCases), linger: .seconds(60))
    let deed = pick([AddressDeed.held, .released])
    return [.termStart(claim: claim.encoded()[...]), .address(deed.encoded()[...])]
  }

  private mutating func operations(_ kind: CommandKind, _ store: Store) -> [Command.Operation] {
    let lease = LeaseID(pick([1, 1 << 63, .max]))
    let grant = Command.Operation.lease(.grant(id: lease, timeToLive: pick([0, .max])))
    let session = store.contents.sessions.sessions.keys.last ?? 0
    let (number, node) = (pick([1, 2] as [UInt8]), NodeID(pick([1, .max])))
    let address = Self.address(number)
    let define = Command.Operation.service(.define(Self.service(number)))
    let hold = store.services.entries[address]?.hold?.number
    let user = Self.name(pick(["ann", "bob"]))
    let role = Self.name(pick(["web", "ops"]))
    let both: [Command.Operation] = [
      .rights([.addUser(user, password: nil)]), .rights([.addRole(role)]),
    ]
    let permission = Permission(pick(Permission.Access.allCases), on: range())
    let permit = Command.Operation.rights([.permit(role: role, permission)])
    let grantRole = Command.Operation.rights([.grant(role: role, to: user)])
    switch kind {
    case .put: return [grant, .put(put(lease: lease)), .put(put())]
    case .putFor: return [.putFor(put(), timeToLive: pick([0, .max]))]
    case .add:
      let key = pick(keys)
      return [.delete(Delete(range: .key(key))), .add(Addition(key: key, amount: .min))]
    case .delete: return [manyKeys(lease: nil), .delete(Delete(range: .prefix([0x6d])))]
    case .transaction: return [grant, manyKeys(lease: lease), .transaction(transaction())]
    case .compact: return [.put(put()), .compact(store.revision.next)]
    case .raiseRevision:
      return [.raiseRevision(Revision(pick([store.revision.number + 9, 1 << 52])))]
    case .release:
      let lock = LockGuard(name: Self.lock, token: store.revision.next)
      return [.put(Put(key: Self.lock + bytes("/1"), value: value())), .release(lock)]
    case .settle: return [.settle(operationName(), sentAgo: 0)]
    case .openSession: return [.session(.open(timeToLive: .max))]
    case .renewSession: return [.session(.renew(session))]
    case .closeSession: return [.session(.open(timeToLive: .max)), .session(.close(session))]
    case .grantLease: return [.lease(.grant(id: nil, timeToLive: .max))]
    case .renewLeases:
      // The result of 500 is the longest that is remembered.
      return [.lease(.renew(Array(repeating: lease, count: pick([500, 10_000]))))]
    case .revokeLease: return [grant, .lease(.revoke(lease))]
    case .expireLeases:
      return [.lease(.pass(clock: store.contents.leases.clock + 2000, ended: [lease]))]
    case .defineService: return [define]
    case .removeService: return [define, .service(.remove(address))]
    case .moveService: return [define, .service(.move(address, to: node))]
    case .drainNode: return [.service(.drain(node, pick([true, false])))]
    case .recallService: return [.service(.recall(address, hold ?? 0))]
    case .passService:
      let next = ServiceOperation.Turn(
        node: node, life: .max, linger: .seconds(120), reason: pick(ServiceReason.allCases))
      return [define, .service(.pass(address, over: hold, next: next))]
    case .enable: return [.rights([.enable])]
    case .disable: return [.rights([.disable])]
    case .addUser:
      return [.rights([.addUser(Self.name("\(dice.next())"), password: Self.password)])]
    case .setPassword: return both + [.rights([.setPassword(user, pick([Self.password, nil]))])]
    case .removeUser: return both + [.rights([.removeUser(user)])]
    case .grantRole: return both + [grantRole]
    case .revokeRole: return both + [grantRole, .rights([.revoke(role: role, from: user)])]
    case .addRole: return [.rights([.addRole(Self.name("\(dice.next())"))])]
    case .removeRole: return both + [.rights([.removeRole(role)])]
    case .permit: return both + [permit]
    case .forbid: return both + [permit, .rights([.forbid(role: role, permission.range)])]
    }
  }

  /// The same until a command uses it as its idempotency key, so a command may settle its own.
  private func operationName() -> Bytes {
    let number = bytes("\(operationNumber)/")
    return number + Bytes(repeating: 0xff, count: 1024 - number.count)
  }

  private mutating func value() -> Bytes {
    // 4,000 bytes make a result that is just short enough to be remembered.
    let small = pick([0, 1, 4000, 4096])
    let count = dice.chance(1, in: 6) ? SizeLimits.valueBytes - pick([0, 1]) : small
    return Bytes(repeating: pick([0, 0x22, 0xff]), count: count)
  }

  private mutating func put(lease: LeaseID? = nil) -> Put {
    Put(key: pick(keys), value: value(), lease: lease, wantsPrevious: pick([true, false]))
  }

  private mutating func range() -> KeyRange {
    let key = pick(keys)
    return pick([.key(key), .prefix(key), KeyRange(start: key, end: .before(key + [0])), .all])
  }

  /// More keys than are deleted one by one.
  private func manyKeys(lease: LeaseID?) -> Command.Operation {
    let steps = (0...Limits.deletedSingly).map { number in
      let key = [0x6d, UInt8(number)] + Bytes(repeating: 0, count: number % 64 == 0 ? 4094 : 0)
      return Transaction.Step.put(Put(key: key[...], value: [], lease: lease))
    }
    return .transaction(Transaction(compare: [], success: steps, failure: []))
  }

  /// Nested as deeply as the log allows.
  private mutating func transaction() -> Transaction {
    var steps: [Transaction.Step] = [.put(put()), .range(RangeQuery(range: range(), limit: 1))]
    for _ in 1..<8 { steps = [.transaction(Transaction(compare: [], success: steps, failure: []))] }
    let comparison = Comparison(range: range(), relation: .notEqual, target: .value(value()))
    return Transaction(
      compare: [comparison], success: steps, failure: [.delete(Delete(range: range()))])
  }
}
