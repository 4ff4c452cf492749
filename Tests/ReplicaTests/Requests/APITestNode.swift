import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import RaftCore
import RaftTypes

@testable import Replica

/// The API services of one replica in an `APITestCluster`. Also acts as their audit log and as an
/// authenticator that accepts the password `right` for every user.
final class APITestNode: AuditSink, Authenticator {
  private unowned let cluster: APITestCluster
  private let number: Int
  private var inputs: [ReplicaInput] = []
  let port: ReplicaPort
  let services: ClientRequestDispatcher
  var events: [AuditEvent] = []

  init(_ number: Int, of cluster: APITestCluster) {
    self.number = number
    self.cluster = cluster
    port = ReplicaPort(node: NodeID(UInt64(number)))
    services = ClientRequestDispatcher(port: port, environment: cluster)
    port.send = { [unowned self] in inputs.append($0) }
    services.audit = self
    services.authenticator = self
  }

  private var replica: Replica { cluster.replicas[number].replica }

  func sendInputs() {
    let batch = inputs + cluster.replicas[number].scans.map { $0.run(at: cluster.now) }
    (inputs, cluster.replicas[number].scans) = ([], [])
    if !batch.isEmpty { cluster.replicas.stepOnce(number, batch) }
  }

  func deliverOutputs() {
    services.requiresAuthentication = replica.store.requiresAuthentication
    port.update(
      replica.replyHeader, leader: replica.core.leader, isReplayingLog: replica.isReplayingLog)
    // Smaller tags are those of calls that a test makes directly.
    for tag in cluster.replicas[number].responses.keys.sorted() where tag >= 1 << 32 {
      guard let reply = cluster.replicas[number].responses.removeValue(forKey: tag) else {
        continue
      }
      port.receive(OutboundClientReply(tag: tag, reply: reply))
    }
    for tag in cluster.replicas[number].watchUpdates.keys.sorted() where tag >= 1 << 32 {
      for update in cluster.replicas[number].watchUpdates.removeValue(forKey: tag) ?? [] {
        port.receive(WatchNotification(tag: tag, body: update))
      }
    }
  }

  // MARK: AuditSink and Authenticator

  func record(_ event: AuditEvent) { events.append(event) }

  var generation: UInt64 { replica.store.authHash }

  func identify(
    _ credential: Credential, isStillNeeded isWanted: @escaping () -> Bool,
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
    _ user: String, password: Bytes, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<AccessToken>
  ) {
    identify(.basic(Bytes("\(user):".utf8) + password), isStillNeeded: isWanted) { result in
      completion(result.map { _ in AccessToken(text: "\(self.generation)", expiry: 0) })
    }
  }

  func hash(
    _ password: Bytes, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<PasswordRecord>
  ) {
    let salt = UInt8(truncatingIfNeeded: cluster.randomNumber())
    completion(.success(PasswordRecord(salt: [salt], cost: 1, passes: 1, publicKey: password)))
  }

  func isRoot(_ caller: Caller) -> Bool { replica.store.auth.isRoot(caller) }
  func hasUser(_ name: String) -> Bool { replica.store.auth.user(named: name) != nil }

  func password(of user: String) -> (record: PasswordRecord, number: UInt64)? {
    guard let entry = replica.store.auth.user(named: user) else { return nil }
    return entry.password.map { ($0, entry.passwordVersion) }
  }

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
