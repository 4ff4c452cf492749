import Glibc

/// Queries nf_tables. Dumps are read one datagram at a time, so they need a socket of their own.
final class NFTablesReader {
  /// NFT_MSG_GET numbers.
  enum Kind: UInt16 {
    case table = 1
    case chain = 4
    case rule = 7
    case set = 10
    case element = 13
    case generation = 16
  }

  private static let operation = "read the firewall's rules"
  private let shared: NFTablesSocket
  private var dumps = NFTablesSocket()
  private(set) var isDumping = false

  init(_ socket: NFTablesSocket) { shared = socket }

  static func query(
    _ kind: Kind, _ flags: NetlinkMessage.Flags = [], family: FirewallRuleset.Family? = nil
  ) -> NetlinkMessage {
    NetlinkMessage(10 << 8 | kind.rawValue, flags, header: [family?.rawValue ?? 0, 0, 0, 0])
  }

  static func query(
    _ kind: Kind, _ flags: NetlinkMessage.Flags = [], of name: String,
    in table: FirewallRuleset.Table
  ) -> NetlinkMessage {
    var message = query(kind, flags, family: table.family)
    message.attribute(1, table.name)
    message.attribute(kind == .chain ? 3 : 2, name)
    return message
  }

  /// A number that every transaction changes. Nil if the kernel has no nf_tables.
  func generation() throws(NetworkError) -> Int? {
    do {
      return try get(Self.query(.generation))?.number(1)
    } catch .unsupported, .refused(_, EINVAL) {
      return nil
    }
  }

  /// Nil if the object does not exist.
  func get(_ query: NetlinkMessage) throws(NetworkError) -> NFTablesAttributes? {
    do {
      return NFTablesAttributes(try shared.opened().get(query, Self.operation))
    } catch .refused(_, ENOENT) {
      return nil
    }
  }

  func startDump(_ query: NetlinkMessage) throws(NetworkError) {
    // Only closing its socket cancels a dump. That can block for milliseconds, and must be rare.
    if isDumping { dumps = NFTablesSocket() }
    let bytes = query.encoded(1)
    guard send(try dumps.opened().descriptor, bytes, bytes.count, 0) == bytes.count else {
      throw .system(Self.operation, errno)
    }
    isDumping = true
  }

  /// The next part of the dump. The caller detects concurrent changes by `generation()`.
  func continueDump() throws(NetworkError) -> [NetlinkReply] {
    guard let replies = try dumps.opened().receive(Self.operation) else {
      throw .invalidResponse(operation: Self.operation)
    }
    guard let code = replies.last?.code else { return replies }
    isDumping = false
    guard code == 0 || code == ENOENT else { throw .system(Self.operation, code) }
    return replies.dropLast()
  }
}
