internal import ArgumentParser
internal import NodeConfig

/// A key of node.yaml and its value, as in `history.keep=48h`.
struct SettingArgument: Sendable {
  /// The keys that `--set` rejects, because other options of `kvctl setup` determine them.
  private static let reserved: [ConfigurationKey] = [
    .nodeID, .nodeData, .nodeName, .nodeWitness, .listenClient, .listenPeer, .clusterFounders,
    .clusterSecret,
  ]

  let key: ConfigurationKey
  let value: String

  init(_ text: String) throws {
    let parts = text.split(separator: "=", maxSplits: 1)
    guard parts.count == 2, !text.contains(where: \.isNewline) else {
      throw ValidationError("expected a key and a value, such as history.keep=48h")
    }
    guard let key = ConfigurationKey(rawValue: String(parts[0]))
    else {
      let keys = ConfigurationKey.allCases.filter { !Self.reserved.contains($0) }.map(\.rawValue)
      throw ValidationError("the keys are \(keys.joined(separator: ", "))")
    }
    guard !Self.reserved.contains(key) else {
      throw ValidationError("other options of kvctl setup decide \(key.rawValue)")
    }
    (self.key, value) = (key, key.canonical(String(parts[1])))
  }
}
