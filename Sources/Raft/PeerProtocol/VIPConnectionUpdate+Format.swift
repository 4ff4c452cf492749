internal import BinaryCodec
internal import NetworkTypes
internal import RaftTypes

// The wire encoding of `VIPConnectionUpdate`. Most TCP connections share a few local endpoints, so
// each endpoint is encoded once and referenced by index. An IPv4 connection then takes 8 bytes.
extension VIPConnectionUpdate {
  /// The address and port of a connection on the virtual IP holder's side.
  private struct LocalEndpoint: Hashable {
    let address: IPAddress
    let port: UInt16

    init(_ flow: Flow) {
      address = flow.local
      port = flow.localPort
    }

    init(address: IPAddress, port: UInt16) {
      self.address = address
      self.port = port
    }
  }

  /// The distinct local endpoints, in order of first use.
  private var endpoints: [LocalEndpoint] {
    var endpoints: [LocalEndpoint] = []
    for flow in opened + closed where !endpoints.contains(LocalEndpoint(flow)) {
      endpoints.append(LocalEndpoint(flow))
    }
    return endpoints
  }

  /// The encoded size in bytes.
  var size: Int {
    let head = 8 + 8 + 1 + 4 + 4 + 4
    let endpointsSize = endpoints.reduce(0) { $0 + 1 + $1.address.bytes.count + 2 }
    return (opened + closed).reduce(head + endpointsSize) { $0 + 2 + $1.remote.bytes.count + 2 }
  }

  func write(to writer: inout ByteWriter) {
    let endpoints = endpoints
    writer.write(term.number)
    writer.write(sequence)
    writer.write(isFullUpdate)
    writer.write(UInt32(endpoints.count))
    for endpoint in endpoints {
      writer.write(UInt8(endpoint.address.bytes.count))
      writer.write(raw: endpoint.address.bytes)
      writer.write(endpoint.port)
    }
    for flows in [opened, closed] {
      writer.write(UInt32(flows.count))
      for flow in flows {
        writer.write(UInt16(endpoints.firstIndex(of: LocalEndpoint(flow)) ?? 0))
        writer.write(raw: flow.remote.bytes)
        writer.write(flow.remotePort)
      }
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let term = Term(try reader.readNumber())
    let sequence = try reader.readNumber()
    let isFullUpdate = try reader.readBool()
    var endpoints: [LocalEndpoint] = []
    for _ in 0..<(try reader.readCount(limit: Limits.flows)) {
      let length = Int(try reader.readUInt8())
      guard length == 4 || length == 16 else {
        throw .unknown("address of length", value: UInt64(length))
      }
      let address = try reader.readAddress(length)
      endpoints.append(LocalEndpoint(address: address, port: try reader.readUInt16()))
    }
    let opened = try Self.readFlows(at: endpoints, maxCount: Limits.flows, from: &reader)
    let closed = try Self.readFlows(
      at: endpoints, maxCount: isFullUpdate ? 0 : Limits.flows - opened.count, from: &reader)
    self.init(
      term: term, sequence: sequence, isFullUpdate: isFullUpdate, opened: opened, closed: closed)
  }

  private static func readFlows(
    at endpoints: [LocalEndpoint], maxCount: Int, from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> [Flow] {
    var flows: [Flow] = []
    for _ in 0..<(try reader.readCount(limit: maxCount)) {
      let index = Int(try reader.readUInt16())
      guard index < endpoints.count else { throw .unknown("place", value: UInt64(index)) }
      let endpoint = endpoints[index]
      let remote = try reader.readAddress(endpoint.address.bytes.count)
      flows.append(
        Flow(
          local: endpoint.address, localPort: endpoint.port, remote: remote,
          remotePort: try reader.readUInt16()))
    }
    return flows
  }
}

extension ByteReader {
  fileprivate mutating func readAddress(_ length: Int) throws(BinaryDecodingError) -> IPAddress {
    guard let address = IPAddress(bytes: try readRaw(length)) else {
      throw .unknown("address of length", value: UInt64(length))
    }
    return address
  }
}
