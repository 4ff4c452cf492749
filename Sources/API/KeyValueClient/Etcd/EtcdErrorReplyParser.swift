internal import ClientProtocol
internal import JSONText

/// Parses an error response from etcd's JSON gateway: `{"code":11,"message":"etcdserver: …"}`.
enum EtcdErrorReplyParser {
  /// Returns nil if `body` is not an etcd error document.
  /// - Parameter byStatus: the error derived from the HTTP status alone.
  static func read(_ body: [UInt8], from endpoint: Endpoint, byStatus: ClientError) -> ClientError?
  {
    var scanner = JSONScanner(body)
    let message: String
    do throws(JSONError) {
      message = try JSONReplyParser.member("message", &scanner) { scanner throws(JSONError) in
        try scanner.readString()
      }
    } catch {
      return nil
    }
    // Classify the error by its message text, as etcd's own clients do, because several errors
    // share one gRPC status code.
    let code: ClientError.Code =
      switch message {
      case "etcdserver: mvcc: required revision has been compacted": .compacted
      case "etcdserver: mvcc: required revision is a future revision": .futureRevision
      case "etcdserver: lease already exists": .leaseExists
      case "etcdserver: requested lease not found": .leaseNotFound
      case "etcdserver: request is too large": .tooLarge
      case "etcdserver: invalid auth token": .unauthenticated
      case "etcdserver: permission denied": .permissionDenied
      default: byStatus.code
      }
    let shown = message.unicodeScalars.prefix(Limits.etcdMessageLength).filter {
      $0.properties.generalCategory != .control
    }
    return ClientError(
      code, "\(endpoint): \(String(String.UnicodeScalarView(shown)))", outcome: byStatus.outcome,
      retryable: byStatus.retryable && code != .leaseNotFound)
  }
}
