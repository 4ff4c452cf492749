package import AddressDefinition

/// The writes that make a cluster match a manifest, in order.
///
/// A plan depends only on the manifest and the cluster's state, so planning again completes an
/// interrupted run.
package struct ApplyPlan {
  package internal(set) var steps: [ApplyStep] = []
  /// What `--prune` would also do.
  var unpruned: [String] = []
  var notes: [String] = []
  /// Whether a definition may have to wait for a removed address to be released.
  var awaitsRemovals = false

  init() {}

  package init(_ manifest: Manifest, on cluster: ClusterState, prunes: Bool) throws(ManifestError) {
    guard !cluster.isRestricted || manifest.roles == nil && manifest.users == nil else {
      throw ManifestError("comparing roles and users needs the role root; log in as such a user")
    }
    guard !cluster.isRestricted || manifest.quotas == nil else {
      throw ManifestError("comparing quotas needs the role root; log in as such a user")
    }
    // The server sends only valid definitions, unless it has redacted them.
    guard !cluster.isRestricted || cluster.addresses.allSatisfy({ (try? $0.stored()) != nil })
    else {
      throw ManifestError("comparing redacted addresses needs the role root; log in as such a user")
    }
    let parts = [
      try AddressPlanner.plan(manifest, on: cluster, prunes: prunes),
      QuotaPlanner.plan(manifest, on: cluster, prunes: prunes),
      try AccessPlanner.plan(manifest, on: cluster, prunes: prunes),
    ]
    (steps, notes) = (parts.flatMap(\.steps), parts.flatMap(\.notes))
    unpruned = parts.flatMap(\.unpruned)
    awaitsRemovals = parts.contains(where: \.awaitsRemovals)
    guard !steps.isEmpty else { return }
    guard !(prunes && manifest.endsInMidLine) else {
      throw ManifestError(
        "the last line has no newline, so the file may be truncated; if it is complete, add one "
          + "to use --prune")
    }
    var store = ScratchStore(cluster)
    var errors = ManifestError()
    for step in steps { errors.collect { () throws(ManifestError) in try store.apply(step) } }
    try errors.throwIfAny()
  }

  /// The final definition of each address that the plan adds or changes.
  package var definitions: [ServiceAddressDefinition] {
    var seen = Set<String>()
    return steps.reversed().compactMap { step -> ServiceAddressDefinition? in
      guard case .define(let new, _) = step.operation else { return nil }
      return seen.insert(new.address).inserted ? new : nil
    }.reversed()
  }

  /// The lines that follow those of the steps.
  package func closingLines(isDryRun: Bool) -> [String] {
    let count = steps.count == 1 ? "1 change" : "\(steps.count) changes"
    let result = isDryRun ? "dry run: \(count) to apply" : "applied \(count)"
    return unpruned.map { "only with --prune: " + $0 } + notes.map { "note: " + $0 }
      + [steps.isEmpty ? "no changes: nothing to apply" : result]
  }

  /// - Parameter applied: How many steps are known to have taken effect.
  package func json(applied: Int, isDryRun: Bool) -> String {
    let members: KeyValuePairs<String, ManifestNode.Content> = [
      "changed": .literal("\(isDryRun ? !steps.isEmpty : applied > 0)"),
      "dry_run": .literal("\(isDryRun)"), "applied": .literal("\(applied)"),
      "changes": .list(steps.map(\.node)), "unpruned": .list(unpruned.map { ManifestNode($0) }),
      "notes": .list(notes.map { ManifestNode($0) }),
    ]
    return ManifestNode(.mapping(members.map { ($0, ManifestNode($1)) })).json
  }
}
