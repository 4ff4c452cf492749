internal import JSONText

/// How a client authenticates.
public enum ClientCredentials: Hashable, Sendable {
  /// A client that stays in use exchanges it for a token, and renews that as needed.
  case password(user: String, password: String)
  /// From `POST /v1/login`.
  case token(String)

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
