internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

/// Plans the `quotas` section.
enum QuotaPlanner {
  static func plan(_ manifest: Manifest, on cluster: ClusterState, prunes: Bool) -> ApplyPlan {
    var plan = ApplyPlan()
    guard let wanted = manifest.quotas else { return plan }
    // Removals come first, because the number of quotas is limited.
    let existing = cluster.quotas.map(\.quota)
    for quota in existing where !wanted.contains(where: { $0.value.prefix == quota.prefix }) {
      let step = ApplyStep(.quota(Quota(prefix: quota.prefix), replacing: quota))
      if prunes { plan.steps.append(step) } else { plan.unpruned.append(step.summary) }
    }
    for (quota, line) in wanted where !existing.contains(quota) {
      let old = cluster.quotas.first { $0.quota.prefix == quota.prefix }
      plan.steps.append(ApplyStep(.quota(quota, replacing: old?.quota), line: line))
      if let old, QuotaUsage(quota, size: old.size, keys: old.keys).fraction >= 1 {
        plan.notes.append("the new quota of \(quota.prefix.quotedPrefix) is used up already")
      }
    }
    return plan
  }
}

extension Quota {
  init(_ node: ManifestNode) throws(ManifestError) {
    try node.checkKeys(["prefix", "prefix_b64", "size", "keys", "warn_only"], of: "a quota")
    guard let prefix = try Permission.bound("prefix", in: node) else {
      throw node.error("a quota needs a prefix")
    }
    func value<Value>(_ key: String, _ expected: String, _ parse: (String) -> Value?)
      throws(ManifestError) -> Value?
    {
      guard let field = node[key] else { return nil }
      guard let value = parse(try field.quantity(key)) else {
        throw field.error("\(key) must be \(expected)")
      }
      return value
    }
    if let size = node["size"], let doubt = SizeText.doubt(about: try size.text("size")) {
      throw size.error("the size \(doubt)")
    }
    self.init(
      prefix: prefix, size: try value("size", "a size such as 500MiB", SizeText.bytes),
      keys: try value("keys", "a whole number") { UInt64($0) },
      warnsOnly: try value("warn_only", "true or false") { Bool($0.lowercased()) } ?? false)
    guard !isUnlimited else { throw node.error("a quota needs size, keys or both") }
  }

  /// The quota's limits, formatted for the plan's list of changes.
  var fields: [(name: String, value: String?)] {
    [
      ("size", size.map { $0 > 0 && $0 % 1024 == 0 ? SizeText.exact($0) : "\($0) B" }),
      ("keys", keys.map { "\($0)" }),
      ("warn_only", warnsOnly ? "true" : nil),
    ]
  }

  private var limits: [ManifestNode.Member] {
    let all: [(String, ManifestNode?)] = [
      ("size", size.map { ManifestNode(SizeText.exact($0) + ($0 % 1024 == 0 ? "" : "B")) }),
      ("keys", keys.map { ManifestNode(.literal("\($0)")) }),
      ("warn_only", warnsOnly ? ManifestNode(.literal("true")) : nil),
    ]
    return all.compactMap { key, value in value.map { (key, $0) } }
  }

  var node: ManifestNode { ManifestNode(.mapping([KeyRange.member("prefix", prefix)] + limits)) }
}
