internal import CLZ4

/// LZ4 compression of blocks and frames. Frames use the standard LZ4 frame format, so that `lz4 -d`
/// can read Quoin's snapshots.
public enum LZ4 {
  /// A failure to decompress a block or frame.
  public enum DecompressionError: Error, Equatable, Sendable {
    /// The claimed raw length exceeds the caller's limit; nothing was allocated.
    case tooLong(length: Int, limit: Int)
    /// The bytes are not valid LZ4 data, or do not decompress to exactly the claimed length.
    case damaged
  }

  // LZ4's maximum acceleration, which probes only a few positions per 256 KiB for matches.
  private static let highestAcceleration: Int32 = 65_537

  /// Returns the compressed block, or nil if it would not be smaller than `bytes`.
  public static func compressBlock(_ bytes: Bytes) -> [UInt8]? {
    compressBlock(bytes, atMost: bytes.count - 1)
  }

  /// Returns the compressed block, or nil if it would exceed `capacity` bytes. Giving up early is
  /// faster than compressing the whole block.
  public static func compressBlock(_ bytes: Bytes, atMost capacity: Int) -> [UInt8]? {
    guard capacity > 0, capacity <= Int(Int32.max), bytes.count <= Int(LZ4_MAX_INPUT_SIZE) else {
      return nil
    }
    let block = [UInt8](unsafeUninitializedCapacity: capacity) { target, written in
      let count = bytes.withUnsafeBytes { source in
        target.withMemoryRebound(to: CChar.self) { out in
          source.withMemoryRebound(to: CChar.self) { input in
            LZ4_compress_default(
              input.baseAddress, out.baseAddress, Int32(input.count), Int32(capacity))
          }
        }
      }
      written = max(0, Int(count))
    }
    return block.isEmpty ? nil : block
  }

  /// Decompresses `block` into exactly `length` bytes. `length` is checked against `limit` before
  /// any allocation, because it comes from a header that may be corrupt or malicious.
  public static func decompressBlock(
    _ block: Bytes, length: Int, limit: Int
  ) throws(DecompressionError) -> [UInt8] {
    let fitsInt32 = max(length, block.count) <= Int(Int32.max)
    guard length >= 0, length <= limit, fitsInt32 else {
      throw .tooLong(length: length, limit: limit)
    }
    var decodedCount: Int32 = -1
    let raw = [UInt8](unsafeUninitializedCapacity: length) { target, written in
      decodedCount = block.withUnsafeBytes { source in
        target.withMemoryRebound(to: CChar.self) { out in
          source.withMemoryRebound(to: CChar.self) { input in
            LZ4_decompress_safe(
              input.baseAddress, out.baseAddress, Int32(input.count), Int32(length))
          }
        }
      }
      written = max(0, Int(decodedCount))
    }
    guard decodedCount == Int32(length) else { throw .damaged }
    return raw
  }

  /// The trade-off between compression speed and frame size.
  public enum CompressionLevel: Sendable {
    case full
    /// The fastest level, for incompressible data. Costs little more than a copy.
    case least
  }

  /// Compresses `bytes` into one standard LZ4 frame that includes the content size. The content
  /// checksum is omitted: the caller has its own, and LZ4's costs nearly as much as compression.
  public static func compressFrame(_ bytes: Bytes, _ level: CompressionLevel = .full) -> [UInt8] {
    var preferences = LZ4F_preferences_t()
    preferences.frameInfo.contentSize = UInt64(bytes.count)
    preferences.frameInfo.blockSizeID = LZ4F_max256KB
    // A negative level sets LZ4's acceleration: how far to skip ahead when no match is found.
    if level == .least { preferences.compressionLevel = -highestAcceleration }
    let capacity = LZ4F_compressFrameBound(bytes.count, &preferences)
    return [UInt8](unsafeUninitializedCapacity: capacity) { target, written in
      let count = bytes.withUnsafeBytes { source in
        LZ4F_compressFrame(
          target.baseAddress, capacity, source.baseAddress, source.count, &preferences)
      }
      precondition(LZ4F_isError(count) == 0, "LZ4F_compressFrame failed within its own bound")
      written = count
    }
  }

  /// Decompresses exactly one frame, which must declare its content size. The size is checked
  /// against `limit` before any allocation. Throws on missing, extra or corrupt bytes.
  public static func decompressFrame(_ frame: Bytes, limit: Int) throws(DecompressionError)
    -> [UInt8]
  {
    var context: OpaquePointer?
    guard LZ4F_isError(LZ4F_createDecompressionContext(&context, UInt32(LZ4F_VERSION))) == 0 else {
      throw .damaged
    }
    defer { LZ4F_freeDecompressionContext(context) }
    var info = LZ4F_frameInfo_t()
    var consumed = frame.count
    let hint = frame.withUnsafeBytes {
      LZ4F_getFrameInfo(context, &info, $0.baseAddress, &consumed)
    }
    guard LZ4F_isError(hint) == 0 else { throw .damaged }
    guard info.contentSize <= UInt64(max(0, limit)) else {
      throw .tooLong(length: Int(clamping: info.contentSize), limit: limit)
    }
    let length = Int(info.contentSize)
    let body = frame.dropFirst(consumed)
    var options = LZ4F_decompressOptions_t()
    // Declare that the output buffer stays in place between calls, so that LZ4 need not keep its
    // own copy of recent output.
    options.stableDst = 1
    var isComplete = false
    let raw = [UInt8](unsafeUninitializedCapacity: length) { target, written in
      written = body.withUnsafeBytes { source in
        var read = 0
        var produced = 0
        while read < source.count {
          var capacity = length - produced
          var inputSize = source.count - read
          let result = LZ4F_decompress(
            context, target.baseAddress.map { $0 + produced }, &capacity,
            source.baseAddress.map { $0 + read }, &inputSize, &options)
          guard LZ4F_isError(result) == 0, capacity > 0 || inputSize > 0 else { return produced }
          produced += capacity
          read += inputSize
          if result == 0 {
            isComplete = read == source.count && produced == length
            return produced
          }
        }
        return produced
      }
    }
    guard isComplete else { throw .damaged }
    return raw
  }
}

extension LZ4.DecompressionError: CustomStringConvertible {
  /// The cause, for an error message.
  public var description: String {
    switch self {
    case .tooLong(let length, let limit): "length \(length) exceeds the limit of \(limit)"
    case .damaged: "corrupt LZ4 data"
    }
  }
}
