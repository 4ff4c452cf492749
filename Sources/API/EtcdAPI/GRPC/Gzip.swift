internal import BinaryCodec
internal import CZlib

/// Decompresses the messages of clients that send `grpc-encoding: gzip`.
enum Gzip {
  /// - Throws: If the input is corrupt or decompresses to more than `limit` bytes.
  static func decompress(_ input: Bytes, limit: Int) throws(GRPCStatus) -> Bytes {
    var stream = z_stream()
    var (output, code) = ([UInt8](), Z_OK)
    var block = [UInt8](repeating: 0, count: Limits.smallResponseBytes)
    // zlib stores a pointer to the `z_stream`, so its address must stay fixed across all the calls.
    withUnsafeMutablePointer(to: &stream) { stream in
      code = inflateInit2_(stream, 16 + MAX_WBITS, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size))
      guard code == Z_OK else { return }
      defer { inflateEnd(stream) }
      input.withUnsafeBufferPointer { input in
        stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
        stream.pointee.avail_in = UInt32(input.count)
        while code == Z_OK, output.count <= limit {
          block.withUnsafeMutableBufferPointer { block in
            stream.pointee.next_out = block.baseAddress
            stream.pointee.avail_out = UInt32(block.count)
            code = inflate(stream, Z_NO_FLUSH)
            output += block.dropLast(Int(stream.pointee.avail_out))
          }
        }
      }
    }
    guard output.count <= limit else {
      throw GRPCStatus(
        .resourceExhausted, "grpc: received message after decompression larger than max (\(limit))")
    }
    guard code == Z_STREAM_END, stream.avail_in == 0 else {
      throw GRPCStatus(.invalidArgument, "grpc: failed to decompress the received message")
    }
    return output[...]
  }
}
