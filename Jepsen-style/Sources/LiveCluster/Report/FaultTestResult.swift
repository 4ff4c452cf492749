package import Exemptions
package import Histories
internal import JSONText
package import Properties

/// The result of one fault-injection run. Outcomes.md defines when a run passes.
package struct FaultTestResult: Sendable {
  /// The overall outcome. The raw value is the process exit status.
  package enum Status: Int32, Sendable {
    case passed = 0
    case failed = 1
    case harnessFailure = 2
  }

  package var options: FaultTestOptions
  package var property: HistoryVerdict
  package var recovery: RecoveryStatistics
  package var faults: [FaultRecord]
  /// Violations found by checks other than the operation history checker, such as crashed nodes or
  /// diverged state.
  package var violations: [String]
  package var harnessErrors: [String]
  /// Operation counts by outcome.
  package var ok: Int
  package var failed: Int
  package var unknown: Int
  /// The number of successful etcdctl requests, or nil if etcdctl did not run.
  package var etcdRequests: Int?
  package var exemptions = LiveExemptionTally()

  package init(
    _ options: FaultTestOptions, _ history: History, recovery: RecoveryStatistics,
    faults: [FaultRecord],
    violations: [String], harnessErrors: [String]
  ) {
    self.options = options
    property = check(history, as: options.workload.make().property)
    self.recovery = recovery
    self.faults = faults
    self.violations = violations
    self.harnessErrors = harnessErrors
    ok = history.operations.count { $0.outcome == .ok }
    failed = history.operations.count { $0.outcome == .failed }
    unknown = history.operations.count { $0.outcome == .unknown }
    exemptions.record(.ineffectiveFault, faults.count { !$0.isInjected }, in: faults.count)
    exemptions.record(
      .lateRequestAfterFaults, recovery.requests - recovery.completedInTime, in: recovery.requests)
  }

  /// The requested fault kinds that never took effect.
  package var missing: [NemesisKind] {
    options.nemeses.filter { kind in !faults.contains { $0.kind == kind && $0.isInjected } }
  }

  package var conclusion: Status {
    switch property {
    case .violated: return .failed
    case .undecided, .unreadable: return .harnessFailure
    case .holds: break
    }
    if !harnessErrors.isEmpty || ok == 0 { return .harnessFailure }
    return missing.isEmpty && recovery.isRecovered && violations.isEmpty && exemptions.passed
      ? .passed : .failed
  }

  /// A one-line summary for the table of all runs.
  package var line: String {
    let names = options.nemeses.map(\.rawValue).joined(separator: ",")
    let injected = faults.count { $0.isInjected }
    return "\(conclusion)".padded(15) + "\(options.workload)".padded(10) + names.padded(34)
      + "\(ok) ok, \(failed) failed, \(unknown) unknown; \(injected) of \(faults.count) faults "
      + "injected; \(recovery.successPercent.oneDecimal) % answered after them"
  }
}

extension FaultTestResult: CustomStringConvertible {
  package var description: String {
    var lines = [
      "\(conclusion): \(options.workload) under \(options.nemeses.map(\.rawValue)), "
        + "\(options.nodes) nodes, \(options.network), \(options.seconds) s, seed \(options.seed)",
      options.security.rawValue
        + (etcdRequests.map { "; \($0) requests of etcdctl succeeded" } ?? ""),
      "operations: \(ok) ok, \(failed) failed, \(unknown) unknown",
      "property: \(property)",
    ]
    for kind in options.nemeses {
      let all = faults.filter { $0.kind == kind }
      lines.append("\(kind.rawValue): \(all.count { $0.isInjected }) of \(all.count) injected")
    }
    if !missing.isEmpty { lines.append("not covered: \(missing.map(\.rawValue))") }
    lines.append(
      "after the faults: \(recovery.completedInTime) of \(recovery.requests) requests "
        + "(\(recovery.successPercent.oneDecimal) %) answered within 2 s"
        + (recovery.lastUnanswered.map {
          "; the last that was not began \($0 / 1_000_000) ms after them"
        } ?? ""))
    if !recovery.failureCounts.isEmpty {
      let counts = recovery.failureCounts.sorted { $0.key < $1.key }.map { "\($1) \($0)" }
      lines.append("not answered in time: " + counts.joined(separator: ", "))
    }
    if !recovery.unservedClients.isEmpty {
      let clients = recovery.unservedClients.map(\.description).sorted()
      lines.append("clients not served after the faults: " + clients.joined(separator: ", "))
    }
    lines += exemptions.lines + violations + harnessErrors.map { "harness: \($0)" }
    return lines.joined(separator: "\n")
  }

  /// The result as a JSON object.
  package var json: [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("conclusion", "\(conclusion)")
    writer.member("workload", options.workload.rawValue)
    writer.member("network", options.network.rawValue)
    writer.member("security", options.security.rawValue)
    writer.member("etcd_requests", UInt64(etcdRequests ?? 0))
    writer.member("nodes", UInt64(options.nodes))
    writer.member("seconds", UInt64(options.seconds))
    writer.member("seed", options.seed)
    writer.member("property", "\(property)")
    writer.member("ok", UInt64(ok))
    writer.member("failed", UInt64(failed))
    writer.member("unknown", UInt64(unknown))
    writer.name("nemeses")
    writer.beginArray()
    for kind in options.nemeses {
      let all = faults.filter { $0.kind == kind }
      writer.beginObject()
      writer.member("name", kind.rawValue)
      writer.member("tried", UInt64(all.count))
      writer.member("injected", UInt64(all.count { $0.isInjected }))
      writer.endObject()
    }
    writer.endArray()
    writer.name("recovery")
    writer.beginObject()
    writer.member("requests", UInt64(recovery.requests))
    writer.member("answered", UInt64(recovery.completedInTime))
    writer.member("unserved_clients", UInt64(recovery.unservedClients.count))
    writer.name("per_cent")
    writer.value(recovery.successPercent)
    writer.endObject()
    writer.name("exemptions")
    writer.beginArray()
    for line in exemptions.lines { writer.value(line) }
    writer.endArray()
    writer.name("damages")
    writer.beginArray()
    for violation in violations { writer.value(violation) }
    writer.endArray()
    writer.name("harness_errors")
    writer.beginArray()
    for error in harnessErrors { writer.value(error) }
    writer.endArray()
    writer.endObject()
    return writer.bytes
  }
}

extension String {
  /// Pads the string with spaces to `width`, adding at least one.
  func padded(_ width: Int) -> String {
    count < width ? self + String(repeating: " ", count: width - count) : self + " "
  }
}

extension Double {
  /// The value formatted with one decimal place.
  var oneDecimal: String {
    let tenths = Int((self * 10).rounded())
    return "\(tenths / 10).\(abs(tenths % 10))"
  }
}
