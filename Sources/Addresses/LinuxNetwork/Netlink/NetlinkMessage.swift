/// A netlink request to the kernel (linux/netlink.h): a 16-byte `nlmsghdr`, a family-specific
/// header, then `nlattr` attributes, each padded to a multiple of four bytes.
struct NetlinkMessage {
  /// Header flags.
  struct Flags: OptionSet {
    let rawValue: UInt16
    static let request = Flags(rawValue: 0x1)
    static let acknowledge = Flags(rawValue: 0x4)
    static let dump = Flags(rawValue: 0x300)
    static let replace = Flags(rawValue: 0x100)
    static let exclusive = Flags(rawValue: 0x200)
    static let create = Flags(rawValue: 0x400)
    static let append = Flags(rawValue: 0x800)
  }

  static let headerLength = 16
  private static let nested: UInt16 = 0x8000  // NLA_F_NESTED

  private(set) var bytes: [UInt8]

  init(_ type: UInt16, _ flags: Flags, header: [UInt8]) {
    bytes = []
    bytes.reserveCapacity(Limits.typicalMessage)
    bytes.append(contentsOf: repeatElement(0, count: Self.headerLength))
    store(type, at: 4)
    store(flags.union(.request).rawValue, at: 6)
    append(padded: header)
  }

  var requestsAcknowledgement: Bool {
    Flags(rawValue: ByteOrder.host(bytes[...], at: 6) ?? 0).contains(.acknowledge)
  }

  mutating func requestAcknowledgement() {
    store((ByteOrder.host(bytes[...], at: 6) ?? 0) | Flags.acknowledge.rawValue, at: 6)
  }

  mutating func attribute(_ type: UInt16, _ payload: [UInt8]) {
    appendAttributeHeader(type, length: 4 + payload.count)
    append(padded: payload)
  }

  /// Appends a NUL-terminated string attribute.
  mutating func attribute(_ type: UInt16, _ text: String) {
    attribute(type, Array(text.utf8) + [0])
  }

  mutating func nest(_ type: UInt16, _ body: (inout NetlinkMessage) -> Void) {
    let start = bytes.count
    appendAttributeHeader(type | Self.nested, length: 0)
    body(&self)
    store(UInt16(bytes.count - start), at: start)
  }

  /// The bytes to send, with the length and sequence number filled in.
  func encoded(_ sequence: UInt32) -> [UInt8] {
    var message = self
    message.store(UInt32(bytes.count), at: 0)
    message.store(sequence, at: 8)
    return message.bytes
  }

  private mutating func appendAttributeHeader(_ type: UInt16, length: Int) {
    withUnsafeBytes(of: (UInt16(length), type)) { bytes.append(contentsOf: $0) }
  }

  private mutating func store<Value: BitwiseCopyable>(_ value: Value, at offset: Int) {
    bytes.withUnsafeMutableBytes { $0.storeBytes(of: value, toByteOffset: offset, as: Value.self) }
  }

  private mutating func append(padded payload: [UInt8]) {
    bytes += payload
    while bytes.count & 3 != 0 { bytes.append(0) }
  }
}
