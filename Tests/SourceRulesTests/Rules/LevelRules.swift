/// Keeps the levels of stored data out of the code that runs a cluster (decision 99).
enum LevelRules {
  static let all = [storedLevels, gate]

  /// The code that reads or applies old data. A command's level decides whether the store applies
  /// it.
  private static let store = [
    "Sources/Storage/", "/FeatureLevel.swift", "/Command.swift", "/Command+Traits.swift",
  ]
  /// The gate, the handshake, the raise, and the clients' checks of their cluster.
  private static let gatekeepers = [
    "ReplicaState", "ForcedPinCoordinator", "Handshake", "PeerConnectionManager", "PeerTracker",
    "StoreMaintenance", "RequestContext+Upgrade", "HTTPServerGroup", "KeyValueClient+Cluster",
    "Handshake+Validation", "MaintenanceReadiness",
  ]

  /// Other code can name only the levels that `FeatureLevel` names, which are live ones.
  static let storedLevels = LintRule(name: "one live level") { file in
    guard isOutsideStore(file) else { return [] }
    return zip(1..., file.code).filter { _, line in
      line.contains(/FeatureLevel\(\d|[lL]evel\b.*([<>]=?|[=!]=) (FeatureLevel)?\.first\b/)
        || line.contains(/[lL]evel\.number ([<>]=?|[=!]=)/)
    }.map { .init(line: $0.0, note: "only the store may know the levels of old data") }
  }

  static let gate = LintRule(name: "one gate") { file in
    guard isOutsideStore(file), !gatekeepers.contains(file.stem) else { return [] }
    return file.swiftTokens.filter { $0.text == "oldestLive" }
      .map {
        .init(line: $0.line, note: "ReplicaState.isLive is the gate; assume level 6 behind it")
      }
  }

  private static func isOutsideStore(_ file: SourceFile) -> Bool {
    file.path.hasPrefix("Sources/") && !store.contains { file.path.contains($0) }
  }
}
