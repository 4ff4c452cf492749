package import BinaryCodec
package import ClientProtocol
internal import Crypto
internal import FoundationEssentials
internal import JSONText
package import KeyValueStore
package import NIOCore
internal import NIOPosix

/// Finds out who asks a node: by a password, a token or a certificate, and by what the node knows
/// of the users. On the node's event loop; passwords are checked on a thread of its own.
///
/// What was found is remembered for some minutes, under a keyed hash of what was shown. It holds
/// only while the user's entry is the same, so a new password or other rights end it at once.
package final class Keeper: Doorkeeper {
  /// Has the node catch up with the cluster: a user may be newer than what it knows.
  package typealias CatchUp = (@escaping () -> Void) -> Void

  private struct Known {
    let user: String
    let password: UInt64
    /// Of a token, which ends with any change of the user's rights; nil: a password.
    let rights: UInt64?
    let until: UInt64
  }

  private typealias Hearing = (Result<Caller, ClientError>) -> Void
  private typealias Digest = HMAC<SHA256>.MAC

  private let loop: any EventLoop
  private let pool = NIOThreadPool(numberOfThreads: 1)
  private let secret = SymmetricKey(size: .bits256)
  private let strength: (cost: UInt8, passes: UInt8)
  private let clock: () -> UInt64
  private var rights: RightsTable?
  private var known: [Data: Known] = [:]
  /// Tokens of the last minutes: etcdctl signs in with each command.
  private var given: [Data: (signIn: SignIn, entry: RightsTable.Entry, until: UInt64)] = [:]
  /// Who waits for the same password to be checked.
  private var hearings: [Data: [Hearing]] = [:]
  private var waiting = 0
  package var catchUp: CatchUp = { $0() }

  /// - Parameters:
  ///   - strength: of new passwords' records; tests take less. Scrypt's cost and passes.
  ///   - clock: milliseconds since 1970.
  package init(
    on loop: any EventLoop, strength: (cost: UInt8, passes: UInt8)? = nil,
    clock: @escaping () -> UInt64
  ) {
    self.loop = loop
    self.strength = strength ?? (Limits.cost, Limits.passes)
    self.clock = clock
    pool.start()
  }

  /// The users as they are now.
  package func follow(_ rights: RightsTable) { self.rights = rights }

  /// Nobody asks any more.
  package func stop() { pool.shutdownGracefully { _ in } }

  /// See `Doorkeeper`.
  package func isRoot(_ caller: Caller?) -> Bool { rights?.isRoot(caller) ?? false }

  // MARK: Who asks

  /// See `Doorkeeper`.
  package func identify(
    _ proof: Proof, _ then: @escaping (Result<Caller, ClientError>) -> Void
  ) {
    let digest = digest(of: proof)
    if let caller = remembered(digest) { return then(.success(caller)) }
    switch proof {
    case .certificate(let name): identify(certificate: name, isLast: false, then)
    case .token(let text): judge(text, digest, isLast: false, then)
    case .basic(let text):
      guard let (user, password) = Self.parts(text) else { return then(.failure(.wrongPassword)) }
      // A hundred connections that begin at once bring the same password.
      if hearings[digest] != nil {
        hearings[digest]?.append(then)
        return
      }
      hearings[digest] = [then]
      check(user, password) { result in
        let caller = result.map { entry, _ in
          self.remember(
            digest, Known(user: user, password: entry.number, rights: nil, until: self.memory))
          return Caller.user(user, password: entry.number)
        }
        for hear in self.hearings.removeValue(forKey: digest) ?? [] { hear(caller) }
      }
    }
  }

  private func identify(certificate name: String, isLast: Bool, _ then: @escaping Hearing) {
    if rights?.entry(of: name) != nil { return then(.success(.user(name, password: 0))) }
    guard !isLast else { return then(.failure(.unknownCertificate)) }
    catchUp { self.identify(certificate: name, isLast: true, then) }
  }

  private func judge(_ text: Bytes, _ digest: Data, isLast: Bool, _ then: @escaping Hearing) {
    guard let (token, message, signature) = Token.read(text), token.end > clock() else {
      return then(.failure(.badToken))
    }
    let entry = rights?.entry(of: token.user)
    guard let entry, entry.number == token.password, entry.changed == token.rights else {
      // This node may not know yet what another one has seen.
      guard !isLast else { return then(.failure(.badToken)) }
      return catchUp { self.judge(text, digest, isLast: true, then) }
    }
    guard entry.password?.verifies(signature, of: message) == true else {
      return then(.failure(.badToken))
    }
    remember(
      digest,
      Known(
        user: token.user, password: token.password, rights: token.rights,
        until: min(token.end, memory)))
    then(.success(.user(token.user, password: token.password)))
  }

  // MARK: Passwords

  /// See `Doorkeeper`.
  package func signIn(
    _ user: String, _ password: Bytes, _ then: @escaping (Result<SignIn, ClientError>) -> Void
  ) {
    let digest = digest(of: .basic(Array("\(user):".utf8) + password))
    if let last = given[digest], last.until > clock(), last.entry == rights?.entry(of: user) {
      return then(.success(last.signIn))
    }
    check(user, password) { result in
      then(
        result.flatMap { entry, key in
          let end = self.clock() + Limits.tokenMilliseconds
          let token = Token(user: user, password: entry.number, rights: entry.changed, end: end)
          guard let text = token.signed(by: key) else { return .failure(.wrongPassword) }
          let signIn = SignIn(token: text, end: end)
          if self.given.count >= Limits.remembered { self.given.removeAll() }
          self.given[digest] = (signIn, entry, self.memory)
          return .success(signIn)
        })
    }
  }

  /// See `Doorkeeper`.
  package func record(
    _ password: Bytes, _ then: @escaping (Result<PasswordRecord, ClientError>) -> Void
  ) {
    guard (1...Limits.password).contains(password.count) else {
      return then(.failure(.badPassword))
    }
    let strength = strength
    work {
      PasswordRecord.make(password, cost: strength.cost, passes: strength.passes)
    } then: {
      then($0.flatMap { $0.map { .success($0) } ?? .failure(.badPassword) })
    }
  }

  private typealias Checked = Result<(RightsTable.Entry, SecretKey), ClientError>

  private func check(
    _ user: String, _ password: Bytes, isLast: Bool = false, _ then: @escaping (Checked) -> Void
  ) {
    let entry = rights?.entry(of: user)
    let strength = strength
    work { () -> SecretKey? in
      guard let record = entry?.password else {
        // As slow as for a user who exists, so that nobody can tell.
        _ = SecretKey(password, salt: [0], cost: strength.cost, passes: strength.passes)
        return nil
      }
      return record.key(of: password)
    } then: { result in
      switch result {
      case .failure(let error): then(.failure(error))
      case .success(let key?):
        // He may have got another password meanwhile.
        guard let entry, self.rights?.entry(of: user)?.number == entry.number,
          let now = self.rights?.entry(of: user)
        else { return then(.failure(.wrongPassword)) }
        then(.success((now, key)))
      case .success(nil):
        guard !isLast else { return then(.failure(.wrongPassword)) }
        self.catchUp {
          guard self.rights?.entry(of: user) != entry else { return then(.failure(.wrongPassword)) }
          self.check(user, password, isLast: true, then)
        }
      }
    }
  }

  private func work<Value: Sendable>(
    _ job: @escaping @Sendable () -> Value, then: @escaping (Result<Value, ClientError>) -> Void
  ) {
    guard waiting < Limits.waiting else { return then(.failure(.tooManyPasswords)) }
    waiting += 1
    pool.runIfActive(eventLoop: loop) { job() }.assumeIsolated().whenComplete { result in
      self.waiting -= 1
      then(result.mapError { _ in .tooManyPasswords })
    }
  }

  private static func parts(_ text: Bytes) -> (user: String, password: Bytes)? {
    guard text.count <= 2 * Limits.password, let bytes = Base64.decode(text),
      let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
    else { return nil }
    return (String(decoding: bytes[..<colon], as: UTF8.self), bytes[(colon + 1)...])
  }

  // MARK: What was found before

  private var memory: UInt64 { clock() + UInt64(Limits.memory.nanoseconds / 1_000_000) }

  private func digest(of proof: Proof) -> Data {
    let text: Bytes
    switch proof {
    case .basic(let bytes): text = [1] + bytes
    case .token(let bytes): text = [2] + bytes
    case .certificate(let name): text = [3] + Array(name.utf8)
    }
    return Data(HMAC<SHA256>.authenticationCode(for: Array(text), using: secret))
  }

  private func remembered(_ digest: Data) -> Caller? {
    guard let known = known[digest] else { return nil }
    guard known.until > clock(), let entry = rights?.entry(of: known.user),
      entry.number == known.password, known.rights.map({ $0 == entry.changed }) ?? true
    else {
      self.known[digest] = nil
      return nil
    }
    return .user(known.user, password: known.password)
  }

  private func remember(_ digest: Data, _ found: Known) {
    if known.count >= Limits.remembered { known.removeAll(keepingCapacity: true) }
    known[digest] = found
  }
}

extension ClientError {
  fileprivate static let wrongPassword = refusal(
    "there is no such user, or the password is another")
  fileprivate static let badToken = refusal(
    "the token has ended, by time or because the user got another password or other rights: sign "
      + "in again")
  fileprivate static let unknownCertificate = refusal(
    "the certificate names no user of this cluster")
  fileprivate static let badPassword = ClientError(
    .badRequest, "a password has 1 to \(Limits.password) bytes", outcome: .notApplied,
    retryable: false)
  fileprivate static let tooManyPasswords = ClientError(
    .overloaded, "too many passwords are being checked: try again later", outcome: .notApplied,
    retryable: true)

  private static func refusal(_ message: String) -> ClientError {
    ClientError(.unauthenticated, message, outcome: .notApplied, retryable: false)
  }
}
