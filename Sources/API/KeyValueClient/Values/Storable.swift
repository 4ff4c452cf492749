public import BinaryCodec

/// What a key or a value may be given as: text, which is stored as its UTF-8, or bytes. Make a type
/// of your own storable by saying which bytes it stands for.
public protocol Storable {
  /// What stands in the store.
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
