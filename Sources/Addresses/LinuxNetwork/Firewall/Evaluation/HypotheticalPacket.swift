import NetworkTypes

/// A packet of a connection from an unknown client, as one base chain would see it.
struct HypotheticalPacket {
  /// For TCP, the three packets of the handshake.
  enum Phase: CaseIterable { case first, reply, established }

  struct Interface {
    var index = PartialBits.unknown
    var name = PartialBits.unknown

    static let absent = Interface(index: PartialBits(0), name: PartialBits(0))
  }

  struct Endpoint {
    let address: UInt128
    let port: UInt128
    /// The interface that leads to the endpoint, or nil if it is on this host.
    let interface: Interface?

    init(_ address: IPAddress, port: UInt16, via interface: Interface?) {
      (self.address, self.port) = (UInt128(leading: address.bytes), .port(port))
      self.interface = interface
    }
  }

  let family: FirewallRuleset.Family
  let isUDP: Bool
  let clientInterface: Interface
  let service: Endpoint
  let backend: Endpoint?
  /// The address that replaces the client's. Nil without SNAT.
  var translatedSource: UInt128?
  /// Whether direct mode forwards the packet: untracked, and as this host's output.
  var isDirect = false
  /// Nil if unknown.
  var clientPort: UInt16?
  var phase = Phase.first
  var hook = FirewallRuleset.Hook.prerouting
  var priority: Int32 = 0

  /// NF_IP_PRI_CONNTRACK, NF_IP_PRI_NAT_DST and NF_IP_PRI_NAT_SRC.
  static let priorities: (conntrack: Int32, dnat: Int32, snat: Int32) = (-200, -100, 100)

  var path: [FirewallRuleset.Hook] {
    if isDirect { return phase == .reply ? [] : [.prerouting, .output, .postrouting] }
    if backend?.interface != nil { return [.prerouting, .forward, .postrouting] }
    return phase == .reply ? [.output, .postrouting] : [.prerouting, .input]
  }

  var isTracked: Bool {
    if isDirect { return false }
    return (hook != .prerouting && hook != .output) || priority > Self.priorities.conntrack
  }

  /// The destination of a request or the source of a reply. Nil in a chain that has the same
  /// priority as NAT, because their order is undefined.
  private var server: Endpoint? {
    guard let backend else { return service }
    if phase != .reply, hook == .prerouting, priority <= Self.priorities.dnat {
      return priority == Self.priorities.dnat ? nil : service
    }
    if phase == .reply, hook == .postrouting, priority >= Self.priorities.snat {
      return priority == Self.priorities.snat ? nil : service
    }
    return backend
  }

  private var input: Interface {
    // Whether postrouting sees the input interface depends on the kernel's version.
    if hook == .postrouting { return Interface() }
    if hook == .output, isDirect { return .absent }
    return phase == .reply ? backend?.interface ?? .absent : clientInterface
  }

  private var output: Interface {
    if hook == .prerouting { return .absent }
    return phase == .reply || isDirect ? clientInterface : backend?.interface ?? .absent
  }

  private var transportProtocol: UInt128 { .byte(isUDP ? 17 : 6) }

  subscript(operand: FirewallRule.Operand) -> PartialBits {
    let bits = value(of: operand.field)
    return PartialBits(bits.value & operand.mask ^ operand.xor, known: bits.known | ~operand.mask)
  }

  private func value(of field: FirewallRule.Field) -> PartialBits {
    let tracked: UInt128 = isTracked ? .max : 0
    return switch field {
    case .networkHeader(let offset): networkHeader(at: offset)
    case .transportHeader(let offset): transportHeader(at: offset)
    case .family: PartialBits(.byte(family.rawValue))
    case .etherType: PartialBits(.port(family == .ip ? 0x0800 : 0x86dd))
    case .transportProtocol: PartialBits(transportProtocol)
    case .packetType: PartialBits(0)  // PACKET_HOST
    case .destinationType: destinationType
    case .inputIndex: input.index
    case .inputName: input.name
    case .outputIndex: output.index
    case .outputName: output.name
    // NF_CT_STATE_UNTRACKED_BIT.
    case .connectionState where isDirect && hook != .prerouting: PartialBits(.word(64))
    // NF_CT_STATE_BIT of IP_CT_NEW and IP_CT_ESTABLISHED.
    case .connectionState: PartialBits(.word(phase == .first ? 8 : 2), known: tracked)
    case .connectionStatus: isTracked ? connectionStatus : .unknown
    case .direction: PartialBits(.byte(phase == .reply ? 1 : 0), known: tracked)
    case .originalDestination: PartialBits(service.address, known: tracked)
    case .originalPort: PartialBits(service.port, known: tracked)
    case .unknown: .unknown
    }
  }

  private var destinationType: PartialBits {
    guard phase != .reply, let server else { return .unknown }
    return PartialBits(.word(server.interface == nil ? 2 : 1))  // RTN_LOCAL, RTN_UNICAST
  }

  private var connectionStatus: PartialBits {
    // IPS_EXPECTED is never set. IPS_SEEN_REPLY, IPS_ASSURED, IPS_CONFIRMED and IPS_SRC_NAT are
    // not set while the first packet is being forwarded.
    var known: UInt32 = phase == .first && hook == .forward ? 0x1f : 0x1
    let dnat: UInt32 = 0x20  // IPS_DST_NAT
    if phase != .first || hook != .prerouting || priority > Self.priorities.dnat { known |= dnat }
    return PartialBits(.word(backend == nil ? 0 : dnat), known: .word(known))
  }

  private func networkHeader(at offset: Int) -> PartialBits {
    let (protocolOffset, source, length) = family == .ip ? (9, 12, 4) : (6, 8, 16)
    if offset == protocolOffset { return PartialBits(transportProtocol, known: .byte(.max)) }
    // Until NAT, a reply is still addressed to the translated source.
    if let translatedSource, phase == .reply, hook == .prerouting, priority < Self.priorities.dnat,
      offset == source + length
    {
      return PartialBits(translatedSource, known: .mask(bytes: length))
    }
    guard let server else { return .unknown }
    let shift = 8 * (offset - (phase == .reply ? source : source + length))
    return PartialBits(server.address << shift, known: .mask(bytes: length) << shift)
  }

  private func transportHeader(at offset: Int) -> PartialBits {
    if offset == 13, !isUDP {
      // SYN, SYN and ACK, or ACK. PSH and the ECN flags vary.
      let flags: UInt8 = phase == .first ? 0x02 : phase == .reply ? 0x12 : 0x10
      return PartialBits(.byte(flags), known: .byte(0x37))
    }
    func bits(of port: UInt128?, isSource: Bool) -> PartialBits {
      let shift = 8 * (offset - (isSource ? 0 : 2))
      return port.map { PartialBits($0 << shift, known: .port(.max) << shift) } ?? .unknown
    }
    let server = bits(of: server?.port, isSource: phase == .reply)
    let client = bits(of: clientPort.map(UInt128.port), isSource: phase != .reply)
    return PartialBits(server.value | client.value, known: server.known | client.known)
  }
}
