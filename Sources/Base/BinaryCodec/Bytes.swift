/// A contiguous range of bytes in a reference-counted buffer. Slicing shares the buffer and copies
/// nothing.
public typealias Bytes = ArraySlice<UInt8>
