internal import JSONText

/// How a client authenticates.
public enum ClientCredentials: Hashable, Sendable {
  /// A user name and password. A long-lived client exchanges them for a token, and renews the token
  /// as needed.
  case password(user: String, password: String)
  /// A token issued by `POST /v1/login`.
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

// The descriptions omit secrets, so that logging a configuration cannot leak a password.
extension ClientCredentials: CustomStringConvertible, CustomDebugStringConvertible {
  public var description: String {
    switch self {
    case .password(let user, _): "user \(user)"
    case .token: "a token"
    }
  }

  public var debugDescription: String { description }
}
