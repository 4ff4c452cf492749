internal import AddressModel
package import BinaryCodec
package import NetworkTypes
package import RaftTypes

/// What a host tells the other candidates for one address.
package struct CandidateStatus: Hashable, Sendable {
  package var fitness = Candidacy.Fitness.unable
  /// The lowest is preferred: a standby's rank, or the fencing token with which a holder began.
  package var rank: UInt64 = 0
  /// The fencing token of the order if `isOrdered`, and otherwise of the host's latest hold.
  package var token: UInt64 = 0
  package var isHolder = false
  /// Whether this standby would take the address if it were free.
  package var isReady = false
  /// Whether the leader or an operator has ordered this standby to take the address.
  package var isOrdered = false
  /// Whether the leader vouches for this holder.
  package var isConfirmed = false
  /// Whether the other hosts must send heartbeats too.
  package var solicits = false

  package init() {}
}

/// The payload of the Ethernet frame that vipguards broadcast. WIRE-FORMAT.md has its layout.
package struct SegmentHeartbeat: Hashable, Sendable {
  /// The cluster's number. The epoch is left out, so that a recovery does not split the hosts.
  package let cluster: UInt64
  package let node: NodeID
  package var statuses: [Entry]

  package struct Entry: Hashable, Sendable {
    package let address: IPAddress
    package let status: CandidateStatus

    package init(_ address: IPAddress, _ status: CandidateStatus) {
      (self.address, self.status) = (address, status)
    }
  }

  /// Other programs may use the same experimental EtherType. The last byte is the version.
  private static let magic = Array("QUOIN".utf8) + [1]

  package init(cluster: UInt64, node: NodeID, statuses: [Entry] = []) {
    (self.cluster, self.node, self.statuses) = (cluster, node, statuses)
  }

  /// The encoding, split into as many payloads as the limit requires.
  package var payloads: [[UInt8]] {
    let addressBytes = statuses.contains { $0.address.family == .v6 } ? 17 : 5
    let count = Limits.heartbeatEntryBytes / (addressBytes + 17)
    return stride(from: 0, to: statuses.count, by: count).map { start in
      let part = statuses[start...].prefix(count)
      var writer = ByteWriter()
      writer.write(raw: Self.magic)
      writer.write(cluster)
      writer.write(node.number)
      writer.write(UInt8(part.count))
      for entry in part {
        let one = entry.status
        let flags = [one.solicits, one.isConfirmed, one.isOrdered, one.isReady, one.isHolder]
        entry.address.write(to: &writer)
        writer.write(flags.reduce(0) { $0 << 1 | ($1 ? 1 : 0) } << 3 | one.fitness.rawValue)
        writer.write(one.rank)
        writer.write(one.token)
      }
      return writer.bytes
    }
  }

  /// Trailing bytes are ignored, because Ethernet pads short frames.
  package init(decoding payload: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(payload)
    guard try reader.readRaw(Self.magic.count).elementsEqual(Self.magic) else {
      throw .inconsistent("not a heartbeat of this version")
    }
    try self.init(cluster: reader.readUInt64(), node: NodeID(reader.readUInt64()))
    for _ in 0..<(try reader.readUInt8()) {
      let (address, flags) = try (IPAddress(from: &reader), reader.readUInt8())
      var status = CandidateStatus()
      (status.rank, status.token) = try (reader.readUInt64(), reader.readUInt64())
      guard let fitness = Candidacy.Fitness(rawValue: flags & 7),
        status.token < SegmentView.tokenLimit
      else { throw .inconsistent("a candidate's health or token") }
      (status.fitness, status.isHolder, status.isReady) = (fitness, flags & 8 != 0, flags & 16 != 0)
      (status.isOrdered, status.isConfirmed) = (flags & 32 != 0, flags & 64 != 0)
      status.solicits = flags & 128 != 0
      statuses.append(Entry(address, status))
    }
  }
}
