/// The privilege that a denied caller lacks.
public enum Privilege: UInt8, CaseIterable, Hashable, Sendable {
  case read = 1
  case write = 2
  /// The privileges of the root role.
  case everything = 3
  /// Ownership of the session or idempotency key that the request uses.
  case ownership = 4

  /// The error message for a caller that lacks this privilege.
  var denialMessage: String {
    switch self {
    case .read:
      "this user may not read all of these keys; root can grant access with `kvctl role permit`"
    case .write:
      "this user may not write all of these keys; root can grant access with `kvctl role permit`"
    case .everything: "only a user with the role root may do this"
    case .ownership: "permission denied: the resource belongs to another user"
    }
  }
}

extension AuthChangeError {
  var codeAndMessage: (ClientError.Code, String) {
    switch self {
    case .userExists: (.alreadyExists, "the user already exists")
    case .noSuchUser: (.notFound, "there is no such user: `kvctl user ls` lists them")
    case .roleExists: (.alreadyExists, "the role already exists")
    case .noSuchRole: (.notFound, "there is no such role: `kvctl role ls` lists them")
    case .roleNotGranted:
      (.notFound, "the user does not have that role; see `kvctl user ls -o table`")
    case .permissionNotGranted:
      (.notFound, "the role has no permission for exactly that range; see `kvctl role ls -o table`")
    case .noRoot:
      (.badRequest, "authentication needs the user root: add it first, or use `kvctl auth enable`")
    case .rootLacksRole:
      (
        .badRequest,
        """
        authentication needs the user root to have the root role: grant it first with `kvctl \
        user grant root root`
        """
      )
    case .rootLacksPassword:
      (
        .badRequest,
        """
        authentication needs the user root to have a password: set one first with `kvctl user \
        passwd root`
        """
      )
    case .rootIsNeeded:
      (
        .badRequest,
        "the user root and its root role cannot be removed while authentication is enabled"
      )
    case .tooMany:
      (.badRequest, "the limit of users, roles or permissions is reached; remove unused ones")
    case .badName:
      (.badRequest, "a name must be 1 to 128 printable ASCII characters, without a colon")
    case .emptyRange: (.badRequest, "the key range is empty: its start must sort before its end")
    }
  }
}
