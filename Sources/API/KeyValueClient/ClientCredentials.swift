internal import JSONText
internal import Synchronization

/// How a client authenticates.
public enum ClientCredentials: Hashable, Sendable {
  /// A client that stays in use exchanges it for a token, and renews that as needed.
  case password(user: String, password: String)
  /// From `POST /v1/login`.
  case token(String)

  /// What this process uses where its configuration names none.
  package static var ofProcess: ClientCredentials? {
    get { process.withLock { $0 } }
    set { process.withLock { $0 = newValue } }
  }

  private static let process = Mutex<ClientCredentials?>(nil)
  private static let source = Mutex<(@Sendable () -> ClientCredentials?)?>(nil)

  /// Names where `ofProcess` is read again when a node rejects it; nil from there keeps it.
  package static func reloadOfProcess(from reload: @escaping @Sendable () -> ClientCredentials?) {
    source.withLock { $0 = reload }
  }

  static func reloadOfProcess() {
    if let newer = source.withLock({ $0?() }) { ofProcess = newer }
  }

  /// The value of the header `Authorization`.
  package var authorization: String {
    switch self {
    case .password(let user, let password):
      "Basic "
        + String(decoding: Base64.encoded(Array("\(user):\(password)".utf8)[...]), as: UTF8.self)
    case .token(let token): "Bearer " + token
    }
  }
}

// A password must not come into a log because somebody printed a configuration.
extension ClientCredentials: CustomStringConvertible, CustomDebugStringConvertible {
  public var description: String {
    switch self {
    case .password(let user, _): "user \(user)"
    case .token: "a token"
    }
  }

  public var debugDescription: String { description }
}
