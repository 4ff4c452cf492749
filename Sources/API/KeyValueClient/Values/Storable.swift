public import BinaryCodec

/// A type that can be used as a key or value. Strings are stored as UTF-8 and byte collections
/// unchanged. Conform your own types by providing `storedBytes`.
public protocol Storable {
  /// The bytes that represent this value in the store.
  var storedBytes: Bytes { get }
}

extension String: Storable {
  public var storedBytes: Bytes { Array(utf8)[...] }
}

extension Substring: Storable {
  public var storedBytes: Bytes { Array(utf8)[...] }
}

extension Array: Storable where Element == UInt8 {
  public var storedBytes: Bytes { self[...] }
}

extension ArraySlice: Storable where Element == UInt8 {
  public var storedBytes: Bytes { self }
}
