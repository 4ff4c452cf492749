import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import RaftCore
import RaftTypes
import Replica

/// Connects the services to one replica of a `ServedTrio`. It is their audit log too, and their
/// authenticator, for which every user's password is `right`.
final class TrioPort: CallPort, AuditSink, Authenticator {
  private unowned let cluster: ServedTrio
  private let number: Int
  private var inputs: [ReplicaInput] = []
  private var receivers: [UInt64: (receiver: any ReplyReceiver, tag: UInt64)] = [:]
  private(set) var subscribers: [UInt64: any Subscriber] = [:]
  private var lastTag: UInt64 = 1 << 50
  var events: [AuditEvent] = []
  private(set) lazy var services = Services(port: self, environment: cluster)

  init(_ number: Int, of cluster: ServedTrio) {
    self.number = number
    self.cluster = cluster
    services.audit = self
    services.authenticator = self
  }

  private var replica: Replica { cluster.trio[number].replica }

  func sendInputs() {
    let turn = inputs
    inputs = []
    if !turn.isEmpty { cluster.trio.turn(number, turn) }
  }

  func deliverOutputs() {
    services.requiresAuthentication = replica.store.asksWhoCalls
    for tag in receivers.keys.sorted() {
      guard let reply = cluster.trio[number].answers.removeValue(forKey: tag),
        let waiting = receivers.removeValue(forKey: tag)
      else { continue }
      waiting.receiver.deliver(reply, tag: waiting.tag)
    }
    for tag in subscribers.keys.sorted() {
      for news in cluster.trio[number].news.removeValue(forKey: tag) ?? [] {
        switch news {
        case .reply(let reply): subscribers[tag]?.hear(.reply(reply))
        case .end(let error): subscribers.removeValue(forKey: tag)?.hear(.end(error))
        }
      }
    }
  }

  // MARK: CallPort

  var stamp: ReplyStamp { replica.ownStamp }
  var leader: NodeID? { replica.core.leader }

  func submit(_ call: ClientCall, from receiver: any ReplyReceiver, tag: UInt64) {
    lastTag += 1
    receivers[lastTag] = (receiver, tag)
    inputs.append(.call(call, tag: lastTag))
  }

  func subscribe(_ call: ClientCall, for subscriber: any Subscriber) -> any Subscription {
    lastTag += 1
    subscribers[lastTag] = subscriber
    inputs.append(.subscribe(call, tag: lastTag))
    return Handle(self, lastTag)
  }

  private final class Handle: Subscription {
    private let port: TrioPort
    private let tag: UInt64

    init(_ port: TrioPort, _ tag: UInt64) { (self.port, self.tag) = (port, tag) }

    func next() { port.inputs.append(.wantsNews(tag: tag)) }

    func cancel() {
      port.subscribers[tag] = nil
      port.inputs.append(.unsubscribe(tag: tag))
    }
  }

  // MARK: AuditSink and Authenticator

  func record(_ event: AuditEvent) { events.append(event) }

  var generation: UInt64 { replica.store.rightsHash }

  func identify(
    _ credential: Credential, isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<Caller>
  ) {
    guard case .basic(let text) = credential,
      text.reversed().starts(with: ":right".utf8.reversed()),
      let user = claimedUser(in: credential), hasUser(user)
    else {
      return completion(
        .failure(ClientError(.unauthenticated, "wrong", outcome: .notApplied, retryable: false)))
    }
    completion(.success(.user(user, password: 0)))
  }

  func logIn(
    _ user: String, password: Bytes, isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<AccessToken>
  ) {
    identify(.basic(Bytes("\(user):".utf8) + password), isWanted: isWanted) { result in
      completion(result.map { _ in AccessToken(text: "\(self.generation)", expiry: 0) })
    }
  }

  func hash(
    _ password: Bytes, isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<PasswordRecord>
  ) {
    completion(.success(PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: password)))
  }

  func isRoot(_ caller: Caller) -> Bool { replica.store.rights.isRoot(caller) }
  func hasUser(_ name: String) -> Bool { replica.store.rights.entry(of: name) != nil }

  func claimedUser(in credential: Credential) -> String? {
    guard case .basic(let text) = credential else { return nil }
    return String(decoding: text.prefix { $0 != UInt8(ascii: ":") }, as: UTF8.self)
  }
}

extension Command.Operation {
  static func put(_ key: String, _ value: String = "", lease: LeaseID? = nil) -> Self {
    .put(Put(key: Bytes(key.utf8), value: Bytes(value.utf8), lease: lease))
  }
}
