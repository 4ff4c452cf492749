/// A parser under coverage-guided fuzzing. No input may trap it, and each target checks a further
/// property with `precondition`, because libFuzzer notices only a crash.
package enum FuzzTarget: String, CaseIterable, Sendable {
  case http, json, protobuf, grpc, peer, netlink, record, command, snapshot, token, keepalived
  case guardProtocol = "guard"

  package func run(_ input: [UInt8]) {
    switch self {
    case .http: Self.http(input)
    case .json: Self.json(input)
    case .protobuf: Self.protobuf(input)
    case .grpc: Self.grpc(input)
    case .peer: Self.peer(input)
    case .guardProtocol: Self.guardProtocol(input)
    case .netlink: Self.netlink(input)
    case .record: Self.record(input)
    case .command: Self.command(input)
    case .snapshot: Self.snapshot(input)
    case .token: Self.token(input)
    case .keepalived: Self.keepalived(input)
    }
  }

  /// Splits an input into chunks of a size that depends on its length.
  static func chunks(of input: [UInt8]) -> [ArraySlice<UInt8>] {
    let size = 1 + input.count % 13 + input.count / 16
    return stride(from: 0, to: input.count, by: size).map { input[$0...].prefix(size) }
  }
}
