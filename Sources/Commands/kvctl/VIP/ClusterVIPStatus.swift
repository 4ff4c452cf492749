internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

/// The combined VIP reports of all nodes in a cluster.
struct ClusterVIPStatus {
  /// One node's VIP report.
  struct NodeVIPReport {
    let id: NodeID
    /// The endpoint at which this machine reaches the node, if any.
    let endpoint: Endpoint?
    /// Nil if the node did not respond.
    let report: VIPReport?
    let document: [UInt8]
  }

  /// The responses, in ascending order of node ID.
  let responses: [NodeVIPReport]

  /// Queries all of the cluster's nodes concurrently.
  static func gather(_ connection: ConnectionOptions, dialer: Dialer) async throws
    -> ClusterVIPStatus
  {
    let timeout = min(connection.timeout.duration, .milliseconds(1500))
    let cluster = try await MergedClusterStatus.gather(
      connection.resolved(dialer: dialer), timeout: timeout, dialer: dialer)
    let responses = await withTaskGroup(of: NodeVIPReport?.self) { group in
      for node in cluster.status.nodes {
        let id = node.id
        group.addTask {
          guard let endpoint = await cluster.endpoint(of: id, within: timeout, dialer: dialer)
          else {
            return NodeVIPReport(id: id, endpoint: nil, report: nil, document: [])
          }
          let client = dialer.client(endpoint, within: timeout)
          defer { client.close() }
          let response = try? await client.addressDocument()
          return NodeVIPReport(
            id: id, endpoint: endpoint, report: response?.0, document: response?.1 ?? [])
        }
      }
      var found: [NodeVIPReport] = []
      for await response in group { if let response { found.append(response) } }
      return found.sorted { $0.id < $1.id }
    }
    return ClusterVIPStatus(responses: responses)
  }

  /// The nodes that report holding the VIP. There can be several, because the responses are not
  /// simultaneous.
  var holders: [NodeVIPReport] { responses.filter { $0.report?.heldTerm != nil } }

  /// The human-readable output.
  func lines(isWide: Bool) -> [String] {
    let addresses = responses.lazy.compactMap { $0.report?.endpoints }.first { !$0.isEmpty } ?? []
    var lines = [
      addresses.isEmpty ? "no VIP is configured" : addresses.joined(separator: ", ")
    ]
    var table = Table([
      ("NODE", .left), ("MODE", .left), ("TIER", .left), ("HOLDS", .left), ("LEASE", .right),
      ("ANNOUNCED", .right), ("CONFLICTS", .right), ("INTERFACE", .left), ("MAC", .left),
    ])
    for response in responses { table.add(Self.cells(response)) }
    lines += table.omitting(isWide ? [] : ["MAC"]).lines
    for response in responses {
      guard let report = response.report else { continue }
      if !report.remark.isEmpty { lines.append("\(response.id): \(report.remark)") }
      if let conflict = report.lastConflict {
        lines.append(
          "\(response.id): \(conflict.hardware) claimed the VIP "
            + "\(NumberFormat.seconds(Double(conflict.millisecondsAgo) / 1000)) ago")
      }
    }
    return lines
  }

  private static func cells(_ response: NodeVIPReport) -> [String] {
    guard let report = response.report else {
      return ["\(response.id)", "unreachable", "-", "-", "-", "-", "-", "-", "-"]
    }
    return [
      "\(response.id)", report.mode.rawValue, report.tier.rawValue,
      report.heldTerm.map { "term \($0.number)" } ?? "-",
      report.leaseLeftMilliseconds.map { "\($0) ms" } ?? "-",
      report.announcedMillisecondsAgo.map { "\(NumberFormat.seconds(Double($0) / 1000)) ago" }
        ?? "-",
      "\(report.conflicts)", report.interface ?? "-", report.hardware ?? "-",
    ]
  }

  /// The JSON output: each node's ID and raw report, which is null if the node did not respond.
  var document: [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.name("holder")
    if let holder = holders.first { writer.value(holder.id.number) } else { writer.null() }
    writer.name("nodes")
    writer.beginArray()
    for response in responses {
      writer.beginObject()
      writer.member("id", response.id.number)
      writer.name("vip")
      if response.report == nil { writer.null() } else { writer.value(document: response.document) }
      writer.endObject()
    }
    writer.endArray()
    writer.endObject()
    return writer.bytes
  }
}
