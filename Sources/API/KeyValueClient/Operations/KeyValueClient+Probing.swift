internal import ClientProtocol
internal import JSONText
internal import NIOCore

extension KeyValueClient {
  /// Requests a node's status once, over a new connection. Each of connecting, the TLS handshake
  /// and the response may take the configured deadline.
  /// - Parameter peer: the node's peer address, which is tried if `endpoint` is absent. A firewall
  ///   may block the client port of a node that takes part in its cluster.
  package func probe(_ endpoint: Endpoint, peer: Endpoint? = nil) async -> LivenessProbeResult {
    let result = await withConnection(to: endpoint) { await status(over: $0) }
    guard result.isAbsent, let peer else { return result }
    let second = await withConnection(to: peer) { _ in
      .alive("only its peer address \(peer) accepts connections")
    }
    return second.isAbsent ? result : second
  }

  private func withConnection(
    to endpoint: Endpoint, _ body: (Connection) async -> LivenessProbeResult
  ) async -> LivenessProbeResult {
    do {
      let connection = try await Connection.connect(
        endpoint, on: group, timeout: TimeAmount(configuration.deadline), encryption: encryption
      ).get()
      defer { connection.close() }
      return await body(connection)
    } catch let error as Connection.DialError {
      return LivenessProbeResult(dialError: error.cause)
    } catch {
      return .alive("TLS handshake failed: \(Self.withoutAdvice(error.shortDescription))")
    }
  }

  private func status(over connection: Connection) async -> LivenessProbeResult {
    let request = HTTPRequest(
      .get, "/v1/status",
      headers: configuration.authorization.map { [(name: "Authorization", value: $0)] } ?? [])
    let reply: HTTPReply
    do throws(ExchangeError) {
      reply = try await connection.exchange(request, timeout: TimeAmount(configuration.deadline))
    } catch {
      return .alive(Self.withoutAdvice(error.description))
    }
    guard reply.status < 300 else {
      let message = ErrorReply.read(reply.body).map { ": " + Self.withoutAdvice($0.message) }
      return .alive("HTTP \(reply.status)\(message ?? "")")
    }
    do throws(ReplyError) {
      return .node(
        try ReplyReader.document(reply.body) { scanner throws(JSONError) in
          try ReplyReader.nodeInfo(&scanner)
        })
    } catch {
      return .alive(error.description)
    }
  }

  /// The advice in a client's errors names options that the caller of a probe does not have.
  private static func withoutAdvice(_ message: String) -> String {
    let ends = [": ", "; "].compactMap { message.firstRange(of: $0)?.lowerBound }
    return String(message[..<(ends.min() ?? message.endIndex)])
  }
}
