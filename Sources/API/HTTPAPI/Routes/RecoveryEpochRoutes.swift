internal import BinaryCodec
internal import ClientConnections
package import ClientProtocol
internal import ClientServices
internal import JSONText
internal import RaftTypes

/// Routes for recovery epochs, the generations of a cluster that disaster recoveries create. They
/// cover this node's own epoch and any others that it has detected. All of these routes work
/// without a leader.
enum RecoveryEpochRoutes {
  static let list = Route(
    .get, "/v1/cluster/epochs",
    """
    lists the [other recovery epochs](../guides/RECOVERY.md#two-clusters) that this node knows, \
    and the members' client addresses
    """, [.timeout], reporting: RecoveryEpochReport?.self
  ) { _, server, completion in
    server.port.fetchEpochs(completion)
  } render: { result, _, _, response throws(ClientError) in
    guard let report = try result.get() else { throw .noCluster }
    response.json.write(report)
  }

  static let dismiss = Route(
    .post, "/v1/cluster/epochs/dismiss",
    """
    `{"epoch":2,"epoch_id":77}` dismisses that recovery epoch on this node, permanently; needs no \
    quorum
    """, for: .root
  ) { request, limits throws(ClientError) in
    let (number, id) = try epoch(in: request.body)
    let timeout = try request.timeout(limits)
    return .run { server in
      AsyncOperationResponder<Bool>(
        request, on: server, timeout: timeout, isLongRunning: false,
        { context, completion in
          dismissEpoch(number, id, request, server) { error in
            if !context.isEnded { completion(error.map { .failure($0) } ?? .success(true)) }
          }
        },
        { isDone, response in
          response.json.beginObject()
          response.json.member("done", isDone)
          response.json.endObject()
        })
    }
  }

  // This route needs no authentication, so that a client can verify which cluster it has reached
  // before sending a password.
  private static let identity = Route(
    .get, "/v1/cluster/id", "returns this node's cluster ID and recovery epoch", [.timeout],
    for: .anonymous
  ) { _, server, response in
    response.json.beginObject()
    response.json.writeMembers(of: server.port.cluster)
    response.json.endObject()
  }

  static let all = [identity, list, dismiss]

  private static func dismissEpoch(
    _ number: UInt64, _ id: UInt64, _ request: Request, _ server: HTTPServer,
    _ completion: @escaping (ClientError?) -> Void
  ) {
    guard let localCluster = server.port.cluster else { return completion(.noCluster) }
    guard let epoch = localCluster.recovery(epoch: number, id: id) else {
      return completion(
        .badRequest("epoch or epoch_id is out of range: see GET /v1/cluster/epochs"))
    }
    var user = request.credential == .rootCertificate ? "root" : nil
    if case .user(let name, _)? = request.caller { user = name }
    server.port.dismiss(epoch) { [user, address = request.client.address] error in
      server.services.audit?.record(
        AuditEvent(
          user: user, address: address, action: "dismiss recovery \(epoch.epochText)",
          outcome: error?.code.rawValue ?? "done"))
      completion(error)
    }
  }

  private static func epoch(in body: Bytes) throws(ClientError) -> (number: UInt64, id: UInt64) {
    let usage = #"the body must be {"epoch":N,"epoch_id":N}"#
    var (number, id): (UInt64?, UInt64?)
    do throws(JSONError) {
      var scanner = JSONScanner(body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        switch name {
        case "epoch": number = try scanner.readUInt64()
        case "epoch_id": id = try scanner.readUInt64()
        default: throw .expected("epoch or epoch_id", at: scanner.offset)
        }
      }
      try scanner.finish()
    } catch {
      throw .badRequest("\(usage): \(error)")
    }
    guard let number, let id else { throw .badRequest(usage) }
    return (number, id)
  }
}

extension ClientError {
  package static let noCluster = ClientError(
    .starting, "this node belongs to no cluster yet; use another node", outcome: .notApplied,
    retryable: true)
}

extension JSONWriter {
  fileprivate mutating func write(_ report: RecoveryEpochReport) {
    beginObject()
    writeMembers(of: report.cluster)
    member("node", report.node.number)
    name("members")
    beginArray()
    for address in report.members {
      beginObject()
      member("id", address.id.number)
      member("client", address.client)
      endObject()
    }
    endArray()
    name("epochs")
    beginArray()
    for other in report.epochs {
      beginObject()
      member("epoch", other.cluster.epoch)
      member("epoch_id", other.cluster.epochID)
      member("state", other.state.rawValue)
      endObject()
    }
    endArray()
    endObject()
  }
}
