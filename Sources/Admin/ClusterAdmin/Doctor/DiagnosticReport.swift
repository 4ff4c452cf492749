package import AdminSupport
internal import ClientProtocol
internal import DurableFiles
internal import KeyValueClient
internal import NodeConfig

/// The text that `kvctl debug` prints and `kvctl doctor --bundle` saves for a bug report. It never
/// reads a key, a user, the audit log or the TLS directory.
package struct DiagnosticReport {
  private static let paths = [
    "/v1/status", "/v1/cluster/members", "/v1/cluster/limits", "/v1/vip", "/v1/vip/history",
    "/v1/status/addresses", "/metrics",
  ]

  /// Text that precedes a key, a key prefix, a backend check's path, or a check program's command
  /// or output, which must be redacted. Prefixes and check paths of backends appear only in the
  /// status of release 0.4.0.
  private static let redactionMarkers = [
    #""backend_prefix":""#, #""backend_check":"/"#, #""the key "#, #"{prefix=""#, #"{prefix_b64=""#,
    "reports that '", "the largest prefix is '", #""program:"#, #""output":""#,
  ]

  private var lines: [String]
  private var secrets: [String] = []

  package init(_ summary: [String]) { lines = summary }

  package mutating func add(_ title: String, _ body: [String]) {
    lines += ["", "== \(title)"] + body
  }

  /// Adds what each reachable node says about itself.
  package mutating func add(_ view: MergedClusterStatus, timeout: Duration, dialer: Dialer) async {
    add("/v1/cluster", [String(decoding: view.document, as: UTF8.self)])
    let endpoints = await view.endpoints(within: timeout, dialer: dialer)
    for (index, endpoint) in endpoints.enumerated() {
      let client = dialer.client(endpoint, within: timeout)
      defer { client.close() }
      let hasLeader = index == 0 && view.status.leader != nil
      for path in Self.paths + (hasLeader ? ["/v1/addresses"] : []) {
        do throws(ClientError) {
          add(
            "\(endpoint)\(path)", [String(decoding: try await client.document(path), as: UTF8.self)]
          )
        } catch {
          add("\(endpoint)\(path)", [error.message])
        }
      }
    }
  }

  /// Adds the configurations and logs of this machine's nodes, and Quoin's nftables tables.
  package mutating func add(_ nodes: [MachineNode]) async {
    for node in nodes {
      do throws(ConfigurationError) {
        let settings = try ConfigurationFile(path: node.configuration).redacted
        secrets += settings.secrets
        add(node.configuration, settings.lines)
      } catch {
        add(node.configuration, ["\(error)"])
      }
      await add(node.logFile ?? "journal") { () throws(CommandFailure) in
        try await node.log(lines: Limits.bundleLogLines)
      }
    }
    await add("nftables") { () throws(CommandFailure) in
      var rules: [String] = []
      for table in try await ProgramOutput.lines(of: ["nft", "list", "tables"]) {
        let words = table.split(separator: " ").map(String.init)
        guard words.count == 3, words[2].hasPrefix("quoin") else { continue }
        // Without the elements of sets, which include clients' addresses.
        rules += try await ProgramOutput.lines(of: ["nft", "--terse", "list"] + words)
      }
      return rules
    }
  }

  private mutating func add(_ title: String, _ body: () async throws(CommandFailure) -> [String])
    async
  {
    do { add(title, try await body()) } catch { add(title, ["not collected: \(error)"]) }
  }

  /// The report without the configurations' secrets, the names of keys, and what follows the port
  /// in a URL, which is where a health check has its token.
  package var text: String {
    var text = lines.map(Self.withoutQuotedSetting).map(Self.withoutKeys).joined(separator: "\n")
    let parts = secrets.flatMap { [$0] + $0.split(whereSeparator: \.isNewline).map(String.init) }
    // A short value is no secret, and would match all over the report.
    for secret in parts where secret.count >= 6 { text = text.replacing(secret, with: "REDACTED") }
    return Self.withoutURLPaths(text) + "\n"
  }

  /// Redacts a sensitive setting's value where a logged error quotes it. That value may differ from
  /// the current configuration's, so `secrets` need not contain it.
  private static func withoutQuotedSetting(_ line: String) -> String {
    guard line.contains(": \"") else { return line }
    let start = ConfigurationKey.sensitive.compactMap { line.firstRange(of: "\($0.rawValue): \"") }
    guard let start = start.map(\.upperBound).min() else { return line }
    let end = line[start...].ranges(of: "\" is invalid").last?.lowerBound ?? line.endIndex
    return line[..<start] + "REDACTED" + line[end...]
  }

  private static func withoutKeys(_ text: String) -> String {
    var (result, isHidden, isEscaped) = ([UInt8](), false, false)
    for byte in text.utf8 {
      defer { isEscaped = byte == UInt8(ascii: "\\") && !isEscaped }
      guard !isHidden || byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\"") && !isEscaped
      else { continue }
      result.append(byte)
      isHidden = redactionMarkers.contains {
        $0.utf8.last == byte && result.suffix($0.utf8.count).elementsEqual($0.utf8)
      }
      if isHidden { result += "REDACTED".utf8 }
    }
    return String(decoding: result, as: UTF8.self)
  }

  private static func withoutURLPaths(_ text: String) -> String {
    var result: [UInt8] = []
    var (isInURL, isHidden, isEscaped) = (false, false, false)
    for byte in text.utf8 {
      defer { isEscaped = byte == UInt8(ascii: "\\") && !isEscaped }
      if byte <= UInt8(ascii: " ") || byte == UInt8(ascii: "\"") && !isEscaped {
        (isInURL, isHidden) = (false, false)
      }
      guard !isHidden else { continue }
      result.append(byte)
      isHidden = byte == UInt8(ascii: "?") || isInURL && byte == UInt8(ascii: "/")
      if result.suffix(3).elementsEqual("://".utf8) { isInURL = true }
    }
    return String(decoding: result, as: UTF8.self)
  }

  /// Writes the report to a file that only this user can read, or to a stream.
  package func save(to destination: OutputDestination) throws(CommandFailure) {
    guard let path = destination.path else { return try destination.write(Array(text.utf8)) }
    do { try DurableFile.write(text.utf8, to: path, mode: 0o600, owner: .process) } catch {
      throw CommandFailure("\(error)")
    }
  }
}
