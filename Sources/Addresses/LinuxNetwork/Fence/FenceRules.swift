import NetworkTypes

/// Builds the fence's nf_tables batches. In nft(8) syntax, for 10.77.0.100 on eth0:
///
///     table netdev quoin_0a4d0064 {
///       set live { type ipv4_addr; flags timeout; }        # the address, while the fence is open
///       chain deadline { meta time >= "…" counter drop }   # rewritten with every renewal
///       chain ingress {
///         type filter hook ingress devices = { eth0 } priority -500; policy accept;
///         ip daddr 10.77.0.100 ip daddr != @live counter drop
///         ip daddr 10.77.0.100 goto deadline
///         arp saddr ip != 10.77.0.100 arp daddr ip 10.77.0.100 arp daddr ip != @live counter drop
///         arp saddr ip != 10.77.0.100 arp daddr ip 10.77.0.100 goto deadline
///       }
///       chain egress {
///         type filter hook egress devices = { eth0 } priority -500; policy accept;
///         ip saddr 10.77.0.100 ip saddr != @live counter drop
///         …
///       }
///     }
///
/// The timeout is relative to when the kernel processes it; the deadline is absolute, but the wall
/// clock can be set. Neither is safe alone, so a packet must pass both. Another holder's gratuitous
/// ARP passes a closed fence, because this host may itself be a client of the address.
struct FenceRules {
  let address: IPAddress
  let interfaces: [String]

  private static let live = "live"
  private static let liveID: UInt32 = 1
  private static let deadline = "deadline"

  var table: String { Self.table(of: address) }

  /// Returns the table name: `quoin_` followed by the address in hexadecimal, because nftables
  /// names cannot contain the colons of an IPv6 address.
  static func table(of address: IPAddress) -> String {
    "quoin_"
      + address.bytes.map { byte in
        let digits = String(byte, radix: 16)
        return byte < 16 ? "0" + digits : digits
      }.joined()
  }

  /// Atomically replaces any existing table with a closed fence.
  func install(withEgress: Bool) -> NFTablesBatch {
    var batch = NFTablesBatch(table)
    // Add the table first: deleting a missing table fails, while adding an existing one does not.
    batch.addTable()
    batch.deleteTable()
    batch.addTable()
    // Key types 7 and 8 are nft(8)'s numbers for `ipv4_addr` and `ipv6_addr`. They only affect how
    // nft(8) displays the set.
    switch address.family {
    case .v4: batch.addSet(Self.live, id: Self.liveID, keyType: 7, keyLength: 4)
    case .v6: batch.addSet(Self.live, id: Self.liveID, keyType: 8, keyLength: 16)
    }
    batch.addChain(Self.deadline)
    setDeadline(0, in: &batch)
    addChain("ingress", at: .ingress, matches: incoming, to: &batch)
    if withEgress { addChain("egress", at: .egress, matches: outgoing, to: &batch) }
    return batch
  }

  /// Builds a batch that lets the address's traffic pass until the relative timeout or the
  /// wall-clock deadline, whichever comes first. The batch first flushes the `live` set, because
  /// adding an existing element again does not restart its timeout.
  func open(_ deadlines: FenceDeadlines) -> NFTablesBatch {
    var batch = NFTablesBatch(table)
    batch.flush(set: Self.live)
    batch.addElement(address.bytes, to: Self.live, timeout: deadlines.timeout)
    batch.flush(chain: Self.deadline)
    setDeadline(deadlines.wallDeadline, in: &batch)
    return batch
  }

  func close() -> NFTablesBatch {
    var batch = NFTablesBatch(table)
    batch.flush(set: Self.live)
    batch.flush(chain: Self.deadline)
    setDeadline(0, in: &batch)
    return batch
  }

  func uninstall() -> NFTablesBatch {
    var batch = NFTablesBatch(table)
    batch.deleteTable()
    return batch
  }

  /// Adds a rule to the `deadline` chain that drops all packets once the time reaches `wall`
  /// (CLOCK_REALTIME nanoseconds).
  private func setDeadline(_ wall: UInt64, in batch: inout NFTablesBatch) {
    batch.addRule(
      to: Self.deadline,
      [
        .load(.wallClock), .hostToNetwork, .compare(.atLeast, ByteOrder.network(wall)), .count,
        .drop,
      ])
  }

  /// The conditions that select the address's packets, and the expression that loads the address
  /// for a set lookup.
  private struct PacketMatch {
    let conditions: [NFTablesExpression]
    let address: NFTablesExpression
  }

  private func addChain(
    _ name: String, at hook: NFTablesBatch.Hook, matches: [PacketMatch],
    to batch: inout NFTablesBatch
  ) {
    batch.addChain(name, at: hook, of: interfaces)
    for match in matches {
      batch.addRule(
        to: name,
        match.conditions + [
          match.address, .absent(from: Self.live, id: Self.liveID), .count, .drop,
        ])
      batch.addRule(to: name, match.conditions + [.go(to: Self.deadline)])
    }
  }

  private var incoming: [PacketMatch] {
    switch address.family {
    case .v4:
      // Byte offsets: the IPv4 destination address is at 16 (RFC 791 §3.1); the ARP sender and
      // target addresses are at 14 and 24 (RFC 826).
      [
        packet(offset: 16),
        match(
          .protocolNumber, [0x08, 0x06],
          [.load(.network, offset: 14, count: 4), .compare(.unequal, address.bytes)],
          .load(.network, offset: 24, count: 4)),
      ]
    case .v6: [packet(offset: 24), neighborMessage(solicitation)]
    }
  }

  private var outgoing: [PacketMatch] {
    switch address.family {
    case .v4:
      [
        packet(offset: 12),
        match(.protocolNumber, [0x08, 0x06], [], .load(.network, offset: 14, count: 4)),
      ]
    case .v6: [packet(offset: 8), neighborMessage(advertisement)]
    }
  }

  /// Matches IP packets whose header contains the fenced address at byte `offset`.
  private func packet(offset: Int) -> PacketMatch {
    switch address.family {
    case .v4: match(.protocolNumber, [0x08, 0x00], [], .load(.network, offset: offset, count: 4))
    case .v6: match(.protocolNumber, [0x86, 0xdd], [], .load(.network, offset: offset, count: 16))
    }
  }

  private var solicitation: UInt8 { 135 }
  private var advertisement: UInt8 { 136 }

  /// Matches an ICMPv6 message of this type whose target, at offset 8, is the address (RFC 4861
  /// §4.3, §4.4). The kernel skips extension headers.
  private func neighborMessage(_ type: UInt8) -> PacketMatch {
    match(
      .protocolNumber, [0x86, 0xdd],
      [
        .load(.transport), .compare(.equal, [58]), .load(.transport, offset: 0, count: 1),
        .compare(.equal, [type]),
      ], .load(.transport, offset: 8, count: 16))
  }

  private func match(
    _ meta: NFTablesExpression.MetaKey, _ value: [UInt8], _ further: [NFTablesExpression],
    _ address: NFTablesExpression
  ) -> PacketMatch {
    PacketMatch(
      conditions: [.load(meta), .compare(.equal, value)] + further + [
        address, .compare(.equal, self.address.bytes),
      ],
      address: address)
  }
}
