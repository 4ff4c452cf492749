internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

/// What every node of a cluster says of the address, put together.
struct AddressView {
  /// One node's word.
  struct Answer {
    let id: NodeID
    /// Where it is reached from here.
    let endpoint: Endpoint?
    /// Nil: it did not answer.
    let report: AddressReport?
    let document: [UInt8]
  }

  /// Ascending by node.
  let answers: [Answer]

  /// Asks all nodes that the cluster knows, at once.
  static func gather(_ connection: ConnectionOptions, dialer: Dialer) async throws -> AddressView {
    let timeout = min(connection.timeout.duration, .milliseconds(1500))
    let cluster = try await ClusterView.gather(
      connection.resolved(dialer: dialer), timeout: timeout, dialer: dialer)
    let answers = await withTaskGroup(of: Answer?.self) { group in
      for node in cluster.status.nodes {
        let id = node.id
        group.addTask {
          guard let endpoint = await cluster.endpoint(of: id, within: timeout, dialer: dialer)
          else {
            return Answer(id: id, endpoint: nil, report: nil, document: [])
          }
          let client = dialer.client(endpoint, within: timeout)
          defer { client.close() }
          let answer = try? await client.addressDocument()
          return Answer(
            id: id, endpoint: endpoint, report: answer?.0, document: answer?.1 ?? [])
        }
      }
      var found: [Answer] = []
      for await answer in group { if let answer { found.append(answer) } }
      return found.sorted { $0.id < $1.id }
    }
    return AddressView(answers: answers)
  }

  /// Who says that it holds the address; more than one while two answers are of different times.
  var holders: [Answer] { answers.filter { $0.report?.heldTerm != nil } }

  /// For people.
  func lines(isWide: Bool) -> [String] {
    let addresses = answers.lazy.compactMap { $0.report?.endpoints }.first { !$0.isEmpty } ?? []
    var lines = [
      addresses.isEmpty ? "no VIP is configured" : addresses.joined(separator: ", ")
    ]
    var table = Table([
      ("NODE", .left), ("MODE", .left), ("TIER", .left), ("HOLDS", .left), ("LEASE", .right),
      ("ANNOUNCED", .right), ("CONFLICTS", .right), ("INTERFACE", .left), ("MAC", .left),
    ])
    for answer in answers { table.add(Self.cells(answer)) }
    lines += table.omitting(isWide ? [] : ["MAC"]).lines
    for answer in answers {
      guard let report = answer.report else { continue }
      if !report.remark.isEmpty { lines.append("\(answer.id): \(report.remark)") }
      if let conflict = report.lastConflict {
        lines.append(
          "\(answer.id): \(conflict.hardware) claimed the VIP "
            + "\(Figures.seconds(Double(conflict.millisecondsAgo) / 1000)) ago")
      }
    }
    return lines
  }

  private static func cells(_ answer: Answer) -> [String] {
    guard let report = answer.report else {
      return ["\(answer.id)", "unreachable", "-", "-", "-", "-", "-", "-", "-"]
    }
    return [
      "\(answer.id)", report.mode.rawValue, report.tier.rawValue,
      report.heldTerm.map { "term \($0.number)" } ?? "-",
      report.leaseLeftMilliseconds.map { "\($0) ms" } ?? "-",
      report.announcedMillisecondsAgo.map { "\(Figures.seconds(Double($0) / 1000)) ago" } ?? "-",
      "\(report.conflicts)", report.interface ?? "-", report.hardware ?? "-",
    ]
  }

  /// The nodes' documents, each under its node's id; null for one that did not answer.
  var document: [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.name("holder")
    if let holder = holders.first { writer.value(holder.id.number) } else { writer.null() }
    writer.name("nodes")
    writer.beginArray()
    for answer in answers {
      writer.beginObject()
      writer.member("id", answer.id.number)
      writer.name("vip")
      if answer.report == nil { writer.null() } else { writer.value(document: answer.document) }
      writer.endObject()
    }
    writer.endArray()
    writer.endObject()
    return writer.bytes
  }
}
