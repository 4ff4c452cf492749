import Glibc
import NetworkTypes

/// A TCP or UDP connection tracking entry (linux/netfilter/nfnetlink_conntrack.h).
struct TrackedFlow {
  typealias Endpoint = PortForwardingRule.Target

  private static let (sourceNAT, destinationNAT): (UInt32, UInt32) = (0x10, 0x20)

  /// The source and destination of the original direction.
  let client: Endpoint
  let service: Endpoint
  /// The source and destination of replies.
  let backend: Endpoint
  let source: Endpoint
  let isUDP: Bool
  private let status: UInt32
  private let reply: NetlinkReply

  var listener: ListenerPort { ListenerPort(service.port, isUDP: isUDP) }

  /// Whether it has DNAT and SNAT, as a load balancer's flow to another host does.
  var isFullyTranslated: Bool { ~status & (Self.sourceNAT | Self.destinationNAT) == 0 }

  /// Whether a translation gives some of its packets one of the addresses as their source.
  func sends(from addresses: Set<IPAddress>) -> Bool {
    status & Self.destinationNAT != 0 && addresses.contains(service.address)
      || status & Self.sourceNAT != 0 && addresses.contains(source.address)
  }

  /// IPCTNL_MSG_CT_GET. Older kernels ignore the filter (CTA_STATUS).
  static func listRequest(onlyDNAT: Bool = true) -> NetlinkMessage {
    var message = NetlinkMessage(1 << 8 | 1, .dump, header: [0, 0, 0, 0])
    if onlyDNAT { message.attribute(3, ByteOrder.network(destinationNAT)) }
    return message
  }

  static func next(in listing: NetlinkListing) throws(NetworkError) -> [NetlinkReply] {
    do { return try listing.next() } catch .refused(let operation, EINVAL) {
      throw .unsupported("\(operation) without nf_conntrack_netlink")
    }
  }

  /// False for a TCP entry before the end of its handshake or after both sides have closed. Most
  /// entries of a busy host are closed, so this allocates nothing.
  static func isOpen(_ reply: NetlinkReply) -> Bool {
    reply.payload.withUnsafeBytes {
      // CTA_PROTOINFO_TCP_STATE is ESTABLISHED, FIN_WAIT or CLOSE_WAIT.
      Attributes(payload: $0)[4][1][1].number(UInt8.self).map { $0 >= 3 && $0 <= 5 } ?? true
    }
  }

  init?(_ reply: NetlinkReply) {
    guard let flow = reply.payload.withUnsafeBytes({ Self(reply, Attributes(payload: $0)) }) else {
      return nil
    }
    self = flow
  }

  private init?(_ reply: NetlinkReply, _ attributes: Attributes) {
    let transport = attributes[1][2][1].number(UInt8.self)
    guard transport == 6 || transport == 17, let status = attributes[3].number(UInt32.self),
      let client = attributes[1].endpoint(0), let service = attributes[1].endpoint(1),
      let backend = attributes[2].endpoint(0), let source = attributes[2].endpoint(1)
    else { return nil }
    (self.client, self.service, self.backend, self.source) = (client, service, backend, source)
    (isUDP, self.status, self.reply) = (transport == 17, status, reply)
  }

  /// IPCTNL_MSG_CT_DELETE with CTA_TUPLE_ORIG, CTA_ID and CTA_ZONE. Without the tuple, which `init`
  /// requires, it would flush the whole table.
  var deleteRequest: NetlinkMessage {
    var message = NetlinkMessage(
      1 << 8 | 2, .acknowledge, header: [service.address.family.netfilterNumber, 0, 0, 0])
    for attribute in reply.attributes(after: 4) where [1, 12, 18].contains(attribute.type) {
      message.attribute(attribute.type, Array(attribute.payload))
    }
    return message
  }

  func delete(by socket: NFTablesSocket) throws(NetworkError) {
    do {
      try socket.opened().request([deleteRequest], "delete a tracked connection")
    } catch .refused(_, ENOENT) {
      // The entry has expired.
    }
  }

  /// Netlink attributes, read in place. A missing or truncated one is empty.
  private struct Attributes {
    private let bytes: UnsafeRawBufferPointer

    init(payload: UnsafeRawBufferPointer) { self.init(payload.dropFirst(4)) }
    private init(_ slice: Slice<UnsafeRawBufferPointer>) { bytes = .init(rebasing: slice) }

    subscript(type: UInt16) -> Attributes {
      var offset = 0
      while offset + 4 <= bytes.count {
        let length = Int(bytes.loadUnaligned(fromByteOffset: offset, as: UInt16.self))
        guard length >= 4, offset + length <= bytes.count else { break }
        if bytes.loadUnaligned(fromByteOffset: offset + 2, as: UInt16.self) & 0x3fff == type {
          return Attributes(bytes[offset + 4..<offset + length])
        }
        offset += (length + 3) & ~3
      }
      return Attributes(bytes[0..<0])
    }

    func number<Value: FixedWidthInteger & BitwiseCopyable>(_ type: Value.Type) -> Value? {
      guard bytes.count == MemoryLayout<Value>.size else { return nil }
      return Value(bigEndian: bytes.loadUnaligned(as: type))
    }

    /// A tuple's source (0) or destination (1).
    func endpoint(_ side: UInt16) -> Endpoint? {
      let v4 = self[1][1 + side].bytes
      guard let port = self[2][2 + side].number(UInt16.self),
        let address = IPAddress(bytes: v4.isEmpty ? self[1][3 + side].bytes : v4)
      else { return nil }
      return Endpoint(address, port: port)
    }
  }
}
