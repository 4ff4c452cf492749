internal import Exemptions

/// The list of fault-injection runs for one `faultlab live` command: a single run, or every
/// combination of workload and fault kind.
package struct FaultTestPlan: Sendable {
  private var runs: [FaultTestOptions] = []
  /// A message for each fault or workload that is skipped because this machine does not support it.
  private var uncovered: [String] = []

  /// - Throws: `HarnessError` if a name is unknown or an explicitly requested fault is unavailable.
  package init(
    workloads: String, nemeses: String, matrix: Bool, seconds: Int, nodes: Int, seed: UInt64,
    network: FaultTestOptions.NetworkKind, directory: String, otherKvnode: String? = nil,
    isInsecure: Bool = false
  ) throws(HarnessError) {
    if network == .netns, let unavailableReason = NamespaceNetwork.unavailableReason {
      throw HarnessError(unavailableReason)
    }
    let supportedImpairments: [LinkImpairmentKind] =
      network == .proxy ? ProxyNetwork.supportedImpairments : NamespaceNetwork.supportedImpairments
    let workloads: [WorkloadKind] = try Self.parseList(workloads)
    var kinds: [NemesisKind] = try Self.parseList(nemeses)
    let hasOtherVersion = otherKvnode != nil
    if nemeses == "all" {
      for kind in kinds {
        guard let unavailableReason = kind.unavailableReason(supportedImpairments, hasOtherVersion)
        else { continue }
        uncovered.append("not covered: \(kind.rawValue): \(unavailableReason)")
      }
      kinds.removeAll { $0.unavailableReason(supportedImpairments, hasOtherVersion) != nil }
    } else {
      for kind in kinds {
        guard let unavailableReason = kind.unavailableReason(supportedImpairments, hasOtherVersion)
        else { continue }
        throw HarnessError("\(kind.rawValue) cannot be injected here: \(unavailableReason)")
      }
    }
    if let unavailableReason = EtcdctlWorkload.unavailableReason {
      uncovered.append("not covered: etcd's API: \(unavailableReason)")
    }
    let columns = matrix ? kinds.map { [$0] } + [kinds] : [kinds]
    for workload in workloads {
      for column in columns {
        let name = column.count > 1 && matrix ? "mixture" : column.directoryName
        let isOnly = workloads.count == 1 && columns.count == 1
        var options = FaultTestOptions(
          workload: workload, nemeses: column, seconds: seconds, nodes: nodes,
          seed: seed + UInt64(runs.count), network: network,
          directory: isOnly ? directory : "\(directory)/\(workload)-\(name)")
        (options.otherKvnode, options.isInsecure) = (otherKvnode, isInsecure)
        runs.append(options)
      }
    }
  }

  /// Executes the runs sequentially and returns the worst status.
  package func run(_ emit: @Sendable (String) -> Void) async throws -> FaultTestResult.Status {
    for line in uncovered { emit(line) }
    var verdicts: [FaultTestResult] = []
    for options in runs {
      if runs.count == 1 { emit("seed \(options.seed), report in \(options.directory)") }
      let verdict = try await FaultTestRun(options).run()
      verdicts.append(verdict)
      if runs.count > 1, verdict.conclusion == .passed {
        // Each run writes about 500 MB, so delete the data directories of a run that passed. Its
        // logs are kept.
        for node in 1...options.nodes { Directory.empty("\(options.directory)/nodes/n\(node)") }
      }
      emit(runs.count == 1 ? "\(verdict)" : verdict.line)
    }
    var exemptions = LiveExemptionTally()
    for verdict in verdicts { exemptions += verdict.exemptions }
    if runs.count > 1 {
      let passed = verdicts.count { $0.conclusion == .passed }
      let seconds = verdicts.reduce(0) { $0 + $1.options.seconds }
      for line in exemptions.lines { emit(line) }
      emit("\(passed) of \(runs.count) runs passed, \(seconds) s in all")
      for verdict in verdicts where verdict.conclusion != .passed { emit("\(verdict)") }
    }
    let worst = verdicts.map(\.conclusion).max { $0.rawValue < $1.rawValue } ?? .harnessFailure
    // The sum gets each ceiling's slack only once, so it can fail although every run passed.
    return worst == .passed && !exemptions.passed ? .failed : worst
  }

  private static func parseList<Kind: RawRepresentable & CaseIterable>(
    _ text: String
  ) throws(HarnessError) -> [Kind] where Kind.RawValue == String {
    if text == "all" { return Array(Kind.allCases) }
    var kinds: [Kind] = []
    for part in text.split(separator: ",") {
      guard let kind = Kind(rawValue: String(part)) else {
        let known = Kind.allCases.map(\.rawValue).joined(separator: ", ")
        throw HarnessError("\(part) is none of \(known)")
      }
      kinds.append(kind)
    }
    guard !kinds.isEmpty else { throw HarnessError("name at least one") }
    return kinds
  }
}

extension [NemesisKind] {
  var directoryName: String { map(\.rawValue).joined(separator: "-") }
}
