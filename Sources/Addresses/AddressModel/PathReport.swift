package import BinaryCodec
package import NetworkTypes

/// The result of one member's probe of an address, as it is sent to the others.
package struct PathReport: Hashable, Sendable {
  /// One way to the address that did not work.
  package struct Failure: Hashable, Sendable {
    package enum Kind: UInt8, CaseIterable, Hashable, Sendable {
      /// ARP or neighbor discovery.
      case resolution = 1
      /// Connections through a load balancer, although its backends answer the member directly.
      case balancer
      /// Connections through a load balancer whose backends do not answer the member either.
      case deadBackends
      /// Connections to one backend in direct mode, although others work.
      case directBackend
    }

    /// Names what was probed, to follow "no answer to" in a message. The same on every member.
    package let path: String
    package let kind: Kind
    /// Whether the path has ever worked from this member. If not, an allow-list may be the cause.
    package let hasWorked: Bool

    package init(_ path: String, _ kind: Kind, hasWorked: Bool) {
      (self.path, self.kind, self.hasWorked) = (path, kind, hasWorked)
    }
  }

  /// The placeholder for `address` in a report on the cluster's VIP, which may be several IPs.
  package static let vip = IPAddress.unspecified(.v4)
  package static var maxFailures: Int { Limits.pathFailures }

  package let address: IPAddress
  /// The assignment that was probed, or the Raft term for the VIP.
  package var assignment: UInt64 = 0
  /// Whether the member reached some host on the address's network. If not, `failures` say nothing
  /// about the holder.
  package var reachesNetwork: Bool
  package var hasGateway: Bool
  package var failures: [Failure] = []
  /// The paths that have worked from this member for the first time. It is not sent.
  package var newlyWorking: [String] = []

  package init(_ address: IPAddress, reachesNetwork: Bool, hasGateway: Bool) {
    (self.address, self.reachesNetwork, self.hasGateway) = (address, reachesNetwork, hasGateway)
  }
}

extension PathReport: BinaryCoded {
  package var encodedSize: Int { failures.reduce(31) { $0 + 6 + $1.path.utf8.count } }

  package func write(to writer: inout ByteWriter) {
    address.write(to: &writer)
    writer.write(assignment)
    writer.write(reachesNetwork)
    writer.write(hasGateway)
    writer.write(UInt32(failures.count))
    for failure in failures {
      writer.write(text: failure.path)
      writer.write(failure.kind.rawValue)
      writer.write(failure.hasWorked)
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    (address, assignment) = (try IPAddress(from: &reader), try reader.readUInt64())
    (reachesNetwork, hasGateway) = (try reader.readBool(), try reader.readBool())
    for _ in 0..<(try reader.readCount(limit: Self.maxFailures)) {
      let (path, code) = (try reader.readText(limit: Limits.name), try reader.readUInt8())
      guard let kind = Failure.Kind(rawValue: code) else {
        throw .unknown("path", value: UInt64(code))
      }
      failures.append(Failure(path, kind, hasWorked: try reader.readBool()))
    }
  }
}
