internal import JSONText
internal import LinuxNetwork

extension HostVIPDiagnostics {
  /// The report as a human-readable table.
  var lines: [String] {
    var table = Table([("", .left), ("SUBJECT", .left), ("REMARK", .left)])
    for finding in results {
      table.add([finding.severity.symbol, finding.subject, finding.message])
    }
    return table.lines + ["tier: \(tier.name)"]
  }

  /// The report as one JSON object.
  var json: [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("tier", tier.name)
    writer.name("findings")
    writer.beginArray()
    for finding in results {
      writer.beginObject()
      writer.member("subject", finding.subject)
      writer.member("weight", finding.severity.name)
      writer.member("remark", finding.message)
      writer.endObject()
    }
    writer.endArray()
    writer.endObject()
    return writer.bytes
  }
}

extension HostVIPDiagnostics.FencingSupport {
  fileprivate var name: String {
    switch self {
    case .fenceAndLifetime: "gate"
    case .lifetimeOnly: "lifetime"
    case .unknown: "unknown"
    case .none: "none"
    }
  }
}

extension HostVIPDiagnostics.CheckResult.Severity {
  fileprivate var symbol: String {
    switch self {
    case .good: "ok"
    case .warning: "!"
    case .fatal: "NO"
    case .unknown: "?"
    }
  }

  fileprivate var name: String {
    switch self {
    case .good: "good"
    case .warning: "caution"
    case .fatal: "fatal"
    case .unknown: "unknown"
    }
  }
}
