internal import ClientProtocol
internal import JSONText
internal import NIOCore

extension KeyValueClient {
  /// Checks whether a node is running by requesting its status once, over a new connection. The
  /// configured deadline applies separately to connecting, the TLS handshake and the response.
  /// - Parameter peer: the node's peer address, tried if `endpoint` is unreachable, because a
  ///   firewall may block only the client port of a running node.
  package func probe(_ endpoint: Endpoint, peer: Endpoint? = nil) async -> LivenessProbeResult {
    let result = await withConnection(to: endpoint) { await status(over: $0) }
    guard result.isAbsent, let peer else { return result }
    let second = await withConnection(to: peer) { _ in
      .alive("only its peer address \(peer) accepts connections")
    }
    return second.isAbsent ? result : second
  }

  /// How a Quoin node has responded to a plaintext request.
  package enum DetectedNode: Sendable { case plaintext, tlsRequired }

  /// Tells a Quoin node of any release from other programs, without a CA or credentials: even a
  /// node that requires TLS rejects a plaintext request in the API's format.
  /// - Returns: nil if no such node responds at `endpoint` within the configured deadline.
  package func detectNode(at endpoint: Endpoint) async -> DetectedNode? {
    let timeout = TimeAmount(configuration.deadline)
    guard let connection = try? await Connection.open(endpoint, on: group, timeout: timeout).get()
    else { return nil }
    defer { connection.close() }
    let reply = try? await connection.exchange(
      HTTPRequest(.get, "/v1/cluster/id"), timeout: timeout)
    guard let reply, reply.node != nil else { return nil }
    guard reply.status == 200 else {
      return ErrorReplyParser.read(reply.body).map {
        $0.cause == .tlsRequired ? .tlsRequired : .plaintext
      }
    }
    let cluster = try? JSONReplyParser.document(reply.body, JSONReplyParser.cluster)
    return cluster == nil ? nil : .plaintext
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
    do throws(HTTPTransportError) {
      reply = try await connection.exchange(request, timeout: TimeAmount(configuration.deadline))
    } catch {
      return .alive(Self.withoutAdvice(error.description))
    }
    guard reply.status < 300 else {
      let error = ErrorReplyParser.read(reply.body)
      if error?.cause == .tlsRequired {
        return .alive("it requires TLS, so its cluster is unknown")
      }
      let message = error.map { ": " + Self.withoutAdvice($0.message) }
      return .alive("HTTP \(reply.status)\(message ?? "")")
    }
    do throws(ReplyDecodingError) {
      return .node(
        try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
          try JSONReplyParser.nodeInfo(&scanner)
        })
    } catch {
      return .alive(error.description)
    }
  }

  /// Strips the trailing advice from an error message, because the advice names command-line
  /// options that the probing command does not have.
  private static func withoutAdvice(_ message: String) -> String {
    let ends = [": ", "; "].compactMap { message.firstRange(of: $0)?.lowerBound }
    return String(message[..<(ends.min() ?? message.endIndex)])
  }
}
