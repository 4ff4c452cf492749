internal import BinaryCodec
internal import NetworkTypes
internal import RaftTypes

// Encodings shared by requests and replies.

extension Flow {
  func write(to writer: inout ByteWriter) {
    local.write(to: &writer)
    writer.write(localPort)
    remote.write(to: &writer)
    writer.write(remotePort)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let local = try IPAddress(from: &reader)
    let localPort = try reader.readUInt16()
    let remote = try IPAddress(from: &reader)
    guard local.family == remote.family else {
      throw .inconsistent("a connection of \(local) with \(remote) mixes IPv4 and IPv6")
    }
    self.init(
      local: local, localPort: localPort, remote: remote, remotePort: try reader.readUInt16())
  }
}

extension ByteWriter {
  mutating func write(flowChunk: [UInt8]) {
    precondition(flowChunk.count <= FlowOverride.chunkBytes, "a chunk of \(flowChunk.count) bytes")
    write(sized: flowChunk)
  }

  /// Writes human-readable text, truncated to the reader's limit.
  mutating func write(message: String) {
    var bytes = Array(message.utf8.prefix(Limits.textBytes))
    while !bytes.isEmpty, String(validating: bytes, as: UTF8.self) == nil { bytes.removeLast() }
    write(sized: bytes)
  }
}

extension ByteReader {
  mutating func expectVersion(_ expected: UInt8 = Limits.version) throws(BinaryDecodingError) {
    let version = try readUInt8()
    guard version == expected else { throw .unknown("version", value: UInt64(version)) }
  }

  mutating func readOptionalMessage() throws(BinaryDecodingError) -> String? {
    try readBool() ? try readText(limit: Limits.textBytes) : nil
  }

  mutating func readTerm() throws(BinaryDecodingError) -> Term { Term(try readUInt64()) }

  mutating func readHardwareAddress() throws(BinaryDecodingError) -> HardwareAddress {
    let bytes = Array(try readRaw(6))
    guard let address = HardwareAddress(bytes: bytes) else {
      throw .inconsistent("hardware address \(bytes)")
    }
    return address
  }

  mutating func readInterface() throws(BinaryDecodingError) -> String? {
    let name = try readText(limit: Limits.interfaceBytes)
    guard !name.isEmpty else { return nil }
    guard GuardHello.InterfaceAddress.isInterfaceName(name) else {
      throw .inconsistent("interface name \"\(name)\"")
    }
    return name
  }
}
