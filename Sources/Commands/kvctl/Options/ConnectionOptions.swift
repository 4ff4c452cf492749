internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import Determinism
internal import KeyValueClient

/// The endpoint and timeout options shared by all commands that contact a cluster.
struct ConnectionOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Comma-separated client endpoints, in order of preference.",
      discussion:
        """
        Default: $QUOIN_ENDPOINTS, or else the current context (see kvctl context). Without \
        either, kvctl uses the node that is installed on this machine, or else your own cluster \
        from kvctl cluster up (127.0.0.100:7379, 127.0.0.1:7381 to 7383). To send a password or \
        token to another host without TLS, write http://host:port.
        """,
      valueName: "host:port,…"))
  var endpoints: String?

  @Option(
    help: ArgumentHelp("Request timeout, including retries: 500ms, 5s, 1m.", valueName: "time"))
  var timeout: DurationArgument = DurationArgument(.seconds(5))

  @OptionGroup var access: TLSAndAuthOptions

  var resolver: ClusterResolver {
    get throws(CommandFailure) { try ClusterResolver(endpoints, access) }
  }

  func resolved(dialer: Dialer) throws(CommandFailure) -> [Endpoint] {
    try access.resolve(endpoints, dialer: dialer)
  }

  /// Returns the endpoints even if the VIP is held by another cluster, so that commands such as
  /// `status` can report the conflict.
  func resolvedWithoutVIPCheck(dialer: Dialer) throws(CommandFailure) -> [Endpoint] {
    try access.resolve(endpoints, checksVIP: false, dialer: dialer)
  }

  func configuration(dialer: Dialer) throws(CommandFailure) -> ClientConfiguration {
    var configuration = ClientConfiguration(
      toward: try resolved(dialer: dialer), deadline: timeout.duration, dialer: dialer)
    configuration.onOutage = { error in
      Terminal.printError(
        error.map { "retrying: \($0.message)" } ?? "the cluster is responding again")
    }
    return configuration
  }

  func client(dialer: Dialer) throws(CommandFailure) -> KeyValueClient {
    KeyValueClient(try configuration(dialer: dialer))
  }
}

/// A positive duration on the command line, such as `500ms`, `5s` or `1m`.
struct DurationArgument: ExpressibleByArgument, CustomStringConvertible, Sendable {
  let duration: Duration

  init(_ duration: Duration) { self.duration = duration }

  init?(argument: String) {
    let text = DurationText(argument)
    guard let length = text.realMilliseconds(defaultUnit: .seconds), length > 0,
      length < 1e6 * Double((text.unit ?? .seconds).rawValue)
    else { return nil }
    duration = .microseconds(Int64((length * 1000).rounded()))
  }

  var description: String {
    let milliseconds = duration / .milliseconds(1)
    return milliseconds < 1000 ? "\(Int(milliseconds))ms" : "\(Int(milliseconds / 1000))s"
  }
}

/// A duration that needs a unit, because a bare number could as well be hours or days.
struct LongDurationArgument: ExpressibleByArgument, Sendable {
  let duration: Duration

  init?(argument: String) {
    guard DurationText(argument).unit != nil, let time = DurationArgument(argument: argument)
    else { return nil }
    duration = time.duration
  }
}

/// A duration on the command line that may also be zero.
struct WaitDurationArgument: ExpressibleByArgument, Sendable {
  let duration: Duration

  init?(argument: String) {
    if DurationText(argument).number.elementsEqual("0".utf8) {
      duration = .zero
    } else {
      guard let time = DurationArgument(argument: argument) else { return nil }
      duration = time.duration
    }
  }
}

enum OutputFormat: String, ExpressibleByArgument, CaseIterable, Sendable {
  case simple, json, table
}

struct OutputOptions: ParsableArguments {
  @Option(
    name: [.customShort("o"), .customLong("output")],
    help: "Output format: simple for plain text, json for programs, table for aligned columns.")
  var format: OutputFormat = .simple
}

/// A key given on the command line, with its escape sequences decoded.
struct KeyArgument: ExpressibleByArgument, CustomStringConvertible, Sendable {
  let bytes: Bytes

  init(bytes: Bytes) { self.bytes = bytes }

  init?(argument: String) {
    guard let bytes = try? EscapedText.parse(Array(argument.utf8)[...]) else { return nil }
    self.bytes = bytes
  }

  var description: String { EscapedText.string(bytes) }
}

/// A lock name and fencing token on the command line: `name@token`.
struct LockTokenArgument: ExpressibleByArgument, Sendable {
  let proof: LockGuard

  init?(argument: String) {
    guard let proof = LockGuard(headerText: argument) else { return nil }
    self.proof = proof
  }
}
