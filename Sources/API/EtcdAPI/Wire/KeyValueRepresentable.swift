internal import BinaryCodec
internal import ClientProtocol
internal import Glibc
internal import KeyValueStore

/// A common interface for a key with its value and metadata. It covers both copied key-value pairs
/// and references to records in the store.
protocol KeyValueRepresentable {
  var keyCount: Int { get }
  var valueCount: Int { get }
  var createRevision: Revision { get }
  var modRevision: Revision { get }
  var version: UInt64 { get }
  var lease: LeaseID? { get }

  /// Calls `body` with the key and the value.
  func withBytes(_ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Void)
}

extension KeyValueRepresentable {
  /// Returns the size of the encoded `mvccpb.KeyValue`.
  func messageSize(withValue: Bool) -> Int {
    func field(_ number: UInt64) -> Int { number == 0 ? 0 : 1 + ProtobufWriter.size(of: number) }
    let (key, value) = (keyCount, withValue ? valueCount : 0)
    let numbers = field(createRevision.number) + field(modRevision.number) + field(version)
    return field(UInt64(key)) + key + field(UInt64(value)) + value + numbers
      + field(lease?.number ?? 0)
  }

  /// Returns the encoded size including the tag and length prefix, for a field number below 16.
  func fieldSize(withValue: Bool) -> Int {
    let size = messageSize(withValue: withValue)
    return 1 + ProtobufWriter.size(of: UInt64(size)) + size
  }

  func valuePrecedes(_ other: Self) -> Bool {
    var precedes = false
    withBytes { _, value in
      other.withBytes { _, otherValue in
        var order: Int32 = 0
        if let left = value.baseAddress, let right = otherValue.baseAddress {
          order = memcmp(left, right, min(value.count, otherValue.count))
        }
        precedes = order == 0 ? value.count < otherValue.count : order < 0
      }
    }
    return precedes
  }
}

extension KeyVersionReference: KeyValueRepresentable {}

extension KeyValue: KeyValueRepresentable {
  var keyCount: Int { key.count }
  var valueCount: Int { value.count }

  func withBytes(_ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Void) {
    key.withUnsafeBytes { key in value.withUnsafeBytes { body(key, $0) } }
  }
}
