import BinaryCodec
import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes

@testable import KeyValueStore

/// Generates seeded commands whose fields are mostly at, or one byte below, their size limits.
/// Names come from small pools, so that different commands affect the same objects.
struct MaxSizeCommandGenerator {
  private var random: SeededRandom
  private let keys: [Bytes]
  /// Counter from which idempotency keys are derived, for both writes and settle commands.
  private var operationNumber = 0

  static let admin = name("admin")
  static let password = PasswordRecord(
    salt: Bytes(repeating: 0xff, count: 64), cost: .max, passes: .max,
    publicKey: Bytes(repeating: 0, count: 64))
  private static let lock = Bytes(repeating: 0xfe, count: 1024)

  init(seed: UInt64) {
    random = SeededRandom(seed: seed)
    let fills: [UInt8] = [0, 0x22, 0xff]
    keys = fills.flatMap { fill in
      [1, SizeLimits.keyBytes - 1, SizeLimits.keyBytes].map { Bytes(repeating: fill, count: $0) }
    }
  }

  /// Pads `start` to the maximum length of a user or role name.
  static func name(_ start: String) -> String {
    start + String(repeating: "~", count: 128 - start.utf8.count)
  }

  /// Returns the largest service address definition that can be encoded in the log.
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
    elements[Int(random.below(UInt64(elements.count)))]
  }

  mutating func shuffled<Element>(_ elements: [Element]) -> [Element] {
    elements.map { (random.next(), $0) }.sorted { $0.0 < $1.0 }.map(\.1)
  }

  /// Returns a command of the given kind, preceded by any setup commands that it needs.
  mutating func commands(_ kind: CommandKind, on store: Store) -> [Command] {
    operations(kind, store).enumerated().map { offset, operation in
      var command = Command(operation)
      command.caller = pick([Caller.cluster, .user(Self.admin, password: 0)])
      if case .session = operation { return command }
      if random.chance(1, in: 2) {
        command.key = IdempotencyKey(name: operationName(), fingerprint: random.next())
        operationNumber += 1
      }
      if let session = store.contents.sessions.sessions.map({ $1 }).first, random.chance(1, in: 2) {
        let sequence = store.appliedIndex.number + UInt64(offset)
        command.stamp = SessionSequence(session: session.id, sequence: sequence)
      }
      return command
    }
  }

  /// Returns VIP claim entries, which change the state without being commands.
  mutating func claim() -> [Payload] {
    let claim = VIPClaim(
      node: NodeID(.max), tier: pick(FencingTier.allCases), releaseDelay: .seconds(60))
    let action = pick([VIPClaimEvent.held, .released])
    return [.termStart(claim: claim.encoded()[...]), .address(action.encoded()[...])]
  }

  private func record(_ kind: CommandKind, _ address: IPAddress, _ store: Store)
    -> ServiceAddressOperation
  {
    guard kind == .resumeService else { return .confirm(address, store.appliedIndex) }
    return .resume(
      address, store.services.entries[address]?.hold?.number ?? 0, downtime: .seconds(1))
  }

  private func election(on node: NodeID, _ store: Store) -> [ServiceAddressOperation] {
    var service = ServiceAddress(Self.address(99), name: "edge", policy: .spread)
    service.options.isQuorumOptional = true
    let entry = store.services.entries[service.address]
    var next = ServiceAddressOperation.Assignment(
      node: node, runID: .max, releaseDelay: .seconds(120), reason: .segment)
    next.pinToken = 1 << 52
    let nodes = (1...256).map { NodeID(.max - $0) }
    let changes: [SegmentChange] = [
      .roster(over: entry?.roster?.index ?? .zero, hosts: nodes, retiring: nodes),
      .place(over: entry?.hold?.number, next), .overlap(node, 0...(.max)),
    ]
    return [.define(service)] + changes.map { .segment(service.address, $0) }
  }

  private mutating func operations(_ kind: CommandKind, _ store: Store) -> [Command.Operation] {
    let lease = LeaseID(pick([1, 1 << 63, .max]))
    let grant = Command.Operation.lease(.grant(id: lease, timeToLive: pick([0, .max])))
    let session = store.contents.sessions.sessions.map { $1.id }.last ?? 0
    let (number, node) = (pick([1, 2] as [UInt8]), NodeID(pick([1, .max])))
    let address = Self.address(number)
    let define = Command.Operation.service(.define(Self.service(number)))
    let assignment = store.services.entries[address]?.hold?.number
    let user = Self.name(pick(["ann", "bob"]))
    let role = Self.name(pick(["web", "ops"]))
    let addUser = Command.Operation.auth([.addUser(user, password: nil)])
    let addUserAndRole = [addUser, .auth([.addRole(role)])]
    let permission = Permission(pick(Permission.Access.allCases), on: range())
    let permit = Command.Operation.auth([.permit(role: role, permission)])
    let grantRole = Command.Operation.auth([.grant(role: role, to: user)])
    switch kind {
    case .put: return [grant, .put(put(lease: lease)), .put(put())]
    case .putFor: return [.putFor(put(), timeToLive: pick([0, .max]))]
    case .add:
      let key = pick(keys)
      return [.delete(Delete(range: .key(key))), .add(Increment(key: key, amount: .min))]
    case .delete: return [manyKeys(lease: nil), .delete(Delete(range: .prefix([0x6d])))]
    case .transaction: return [grant, manyKeys(lease: lease), .transaction(transaction())]
    case .compact: return [.put(put()), .compact(store.revision.next)]
    case .raiseRevision:
      return [.raiseRevision(Revision(pick([store.revision.number + 9, 1 << 52])))]
    case .release:
      let lock = LockGuard(name: Self.lock, token: store.revision.next)
      return [.put(Put(key: Self.lock + bytes("/1"), value: value())), .release(lock)]
    case .settle: return [.settle(operationName(), sentAgo: 0)]
    case .quota: return [.quota(Quota(prefix: pick(keys), size: .max, keys: pick([nil, .max])))]
    case .openSession: return [.session(.open(timeToLive: .max))]
    case .renewSession: return [.session(.renew(session))]
    case .closeSession: return [.session(.open(timeToLive: .max)), .session(.close(session))]
    case .grantLease: return [.lease(.grant(id: nil, timeToLive: .max))]
    case .renewLeases:
      // Renewing 500 leases gives the largest result that is still cached for retries.
      return [.lease(.renew(Array(repeating: lease, count: pick([500, 10_000]))))]
    case .revokeLease: return [grant, .lease(.revoke(lease))]
    case .expireLeases:
      return [.lease(.pass(clock: store.contents.leases.clock + 2000, ended: [lease]))]
    case .defineService: return [define]
    case .removeService: return [define, .service(.remove(address))]
    case .moveService: return [define, .service(.move(address, to: node))]
    case .drainNode: return [.service(.drain(node, pick([true, false])))]
    case .redefineService: return [.service(.redefine(Self.service(number), ifVersion: nil))]
    case .confirmService, .resumeService: return [.service(record(kind, address, store))]
    case .electService: return election(on: node, store).map { .service($0) }
    case .pinService: return [define] + pinOperations(address, node, over: assignment)
    case .revokeService: return [.service(.revoke(address, assignment ?? 0))]
    case .assignService:
      let next = ServiceAddressOperation.Assignment(
        node: node, runID: .max, releaseDelay: .seconds(120),
        reason: pick([.free, .lost, .unhealthy, .requested, .policy]))
      return [define, .service(.pass(address, over: assignment, next: next))]
    case .enable: return [.auth([.enable])]
    case .disable: return [.auth([.disable])]
    case .addUser:
      return [.auth([.addUser(Self.name("\(random.next())"), password: Self.password)])]
    case .setPassword, .rotatePassword, .renewToken:
      return addUserAndRole + [.auth(credentialChanges(kind, of: user))]
    case .removeUser: return addUserAndRole + [.auth([.removeUser(user)])]
    case .grantRole: return addUserAndRole + [grantRole]
    case .revokeRole: return addUserAndRole + [grantRole, .auth([.revoke(role: role, from: user)])]
    case .addRole: return [.auth([.addRole(Self.name("\(random.next())"))])]
    case .removeRole: return addUserAndRole + [.auth([.removeRole(role)])]
    case .permit: return addUserAndRole + [permit]
    case .forbid: return addUserAndRole + [permit, .auth([.forbid(role: role, permission.range)])]
    }
  }

  private mutating func credentialChanges(_ kind: CommandKind, of user: String) -> [AuthChange] {
    if kind == .setPassword { return [.setPassword(user, pick([Self.password, nil]))] }
    if kind == .renewToken {
      return [.renewToken(user, TokenRenewal(token: random.next(), expiry: .max, usedAt: .max))]
    }
    let rotation = AuthChange.rotatePassword(user, Self.password, overlap: pick([0, 1, .max]))
    return [.setPassword(user, Self.password), rotation]
  }

  private mutating func pinOperations(
    _ address: IPAddress, _ node: NodeID, over assignment: UInt64?
  ) -> [Command.Operation] {
    let next = ServiceAddressOperation.Assignment(
      node: node, runID: .max, releaseDelay: .seconds(120), reason: .requested)
    let change: AddressPinChange = pick([.pin, .unpin, .hostIsOff(node)])
    return [
      .service(.pin(address, .adopt(over: assignment, next, isForced: true))),
      .service(.pin(address, change)),
    ]
  }

  /// Returns the next unused idempotency key. It changes only after use, so a command may settle
  /// its own key.
  private func operationName() -> Bytes {
    let number = bytes("\(operationNumber)/")
    return number + Bytes(repeating: 0xff, count: 1024 - number.count)
  }

  private mutating func value() -> Bytes {
    // A 4,000-byte value gives a result just small enough to be cached for retries.
    let small = pick([0, 1, 4000, 4096])
    let count = random.chance(1, in: 6) ? SizeLimits.valueBytes - pick([0, 1]) : small
    return Bytes(repeating: pick([0, 0x22, 0xff]), count: count)
  }

  private mutating func put(lease: LeaseID? = nil) -> Put {
    Put(key: pick(keys), value: value(), lease: lease, wantsPrevious: pick([true, false]))
  }

  private mutating func range() -> KeyRange {
    let key = pick(keys)
    return pick([.key(key), .prefix(key), KeyRange(start: key, end: .before(key + [0])), .all])
  }

  /// Writes enough keys that deleting them takes the bulk deletion path.
  private func manyKeys(lease: LeaseID?) -> Command.Operation {
    let steps = (0...Limits.tombstoneLimit).map { number in
      let key = [0x6d, UInt8(number)] + Bytes(repeating: 0, count: number % 64 == 0 ? 4094 : 0)
      return Transaction.Step.put(Put(key: key[...], value: [], lease: lease))
    }
    return .transaction(Transaction(compare: [], success: steps, failure: []))
  }

  /// Returns a transaction nested to the maximum depth.
  private mutating func transaction() -> Transaction {
    var steps: [Transaction.Step] = [.put(put()), .range(RangeQuery(range: range(), limit: 1))]
    for _ in 1..<8 { steps = [.transaction(Transaction(compare: [], success: steps, failure: []))] }
    let comparison = Comparison(range: range(), relation: .notEqual, target: .value(value()))
    return Transaction(
      compare: [comparison], success: steps, failure: [.delete(Delete(range: range()))])
  }
}
