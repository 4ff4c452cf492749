internal import BinaryCodec
internal import NetworkTypes

extension BackendObservation {
  func write(to writer: inout ByteWriter) {
    listener.write(to: &writer)
    backend.write(to: &writer)
    writer.write(optional: traffic) {
      $0.write($1.connections)
      $0.write($1.bytesToBackend)
      $0.write($1.bytesFromBackend)
    }
    writer.write(optional: problem) { $0.write(message: $1) }
    writer.write(isLocal)
    writer.write(isOffSourceLink)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(try ListenerPort(from: &reader), try PortForwardingRule.Target(from: &reader))
    if try reader.readBool() {
      var counts = BackendTraffic()
      counts.connections = try reader.readUInt64()
      counts.bytesToBackend = try reader.readUInt64()
      counts.bytesFromBackend = try reader.readUInt64()
      traffic = counts
    }
    problem = try reader.readOptionalMessage()
    (isLocal, isOffSourceLink) = (try reader.readBool(), try reader.readBool())
  }
}
