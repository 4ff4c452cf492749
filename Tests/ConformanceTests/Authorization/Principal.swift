/// A caller other than root. The raw value is the name of the user and of its role.
enum Principal: String, CaseIterable, Sendable {
  /// Sends no credential.
  case nobody
  case unprivileged
  case reader
  case writer

  /// The permissions, as bodies of `POST /v1/roles/{name}/permit`.
  var permissions: [[String: String]] {
    switch self {
    case .nobody, .unprivileged: []
    case .reader: [["prefix": "shared/", "access": "read"], ["key": "single", "access": "read"]]
    case .writer:
      [
        ["prefix": "shared/", "access": "write"], ["key": "single", "access": "write"],
        ["prefix": "own/", "access": "readwrite"],
      ]
    }
  }

  /// The planted strings that no response to this caller may contain.
  var forbidden: [String] { [PlantedData.vault] + (self == .reader ? [] : [PlantedData.shared]) }
}

extension Set<Principal> {
  static let anyone = Set(Principal.allCases)
  static let users = anyone.subtracting([.nobody])
  static let onlyRoot: Self = []
}
