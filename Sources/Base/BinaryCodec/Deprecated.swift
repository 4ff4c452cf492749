// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "BinaryDecodingError")
public typealias DecodingFault = BinaryDecodingError

extension LZ4 {
  @available(*, deprecated, renamed: "LZ4.CompressionLevel")
  public typealias Effort = CompressionLevel

  @available(*, deprecated, renamed: "LZ4.DecompressionError")
  public typealias Fault = DecompressionError
}
