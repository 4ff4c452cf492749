internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterHealth
internal import JSONText
internal import ProcessSupport
internal import RaftTypes

extension Diagnosis {
  func lines(isVerbose: Bool, isStyled: Bool = true) -> [String] {
    func line(_ label: String, _ text: String) -> String {
      label + String(repeating: " ", count: 9 - label.count) + ControlCharacterEscaper.escape(text)
    }
    var lines: [String] = []
    for finding in findings {
      let problem = finding.problem
      let title = line(
        problem.isOutage ? "outage" : "warning", "\(problem) [\(problem.code.rawValue)]")
      lines.append(isStyled ? Terminal.styled(title, problem.isOutage ? .red : .yellow) : title)
      lines += finding.evidence.map { line("", $0) } + [line("  next", problem.remedy), ""]
    }
    let passed = observations.filter { $0.check.result == .passed }
    lines += notes.map { line("note", $0) }
    if isVerbose { lines += passed.map { line("ok", $0.description) } }
    guard findings.isEmpty else { return lines }
    let scope = assessment == nil ? " of this machine, which knows no cluster" : ""
    return lines + ["no problems found in \(passed.count) checks\(scope)"]
  }

  var json: [UInt8] {
    var json = JSONWriter()
    func list<Item>(
      _ name: StaticString, _ items: [Item], _ write: (Item, inout JSONWriter) -> Void
    ) {
      json.name(name)
      json.beginArray()
      for item in items { write(item, &json) }
      json.endArray()
    }
    json.beginObject()
    if let assessment { json.member("verdict", assessment.verdict.rawValue) }
    list("findings", findings) { finding, json in
      let problem = finding.problem
      json.beginObject()
      json.member("code", problem.code.rawValue)
      json.member("outage", problem.isOutage)
      if let node = problem.node { json.member("node", node.number) }
      if let address = problem.address { json.member("address", address) }
      json.member("message", problem.description)
      json.name("evidence")
      json.beginArray()
      for text in finding.evidence { json.value(text) }
      json.endArray()
      json.member("remedy", problem.remedy)
      json.endObject()
    }
    list("notes", notes) { $1.value($0) }
    list("checks", observations) { observation, json in
      json.beginObject()
      if let node = observation.node { json.member("node", node.number) }
      json.member("name", observation.check.name)
      json.member("result", observation.check.result.rawValue)
      if let peer = observation.check.peer { json.member("peer", peer.number) }
      json.member("message", observation.description)
      json.endObject()
    }
    json.endObject()
    return json.bytes
  }
}
