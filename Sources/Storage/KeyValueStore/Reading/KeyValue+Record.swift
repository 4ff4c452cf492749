internal import BinaryCodec
internal import ClientProtocol

extension KeyValue {
  /// Copies a stored record, using a single allocation for its key and value.
  init(_ record: VersionRecord) {
    // Allocate at least one byte. With zero capacity, this `Array` initializer writes to the
    // empty-array storage that all threads share, which is a data race.
    let bytes = [UInt8](unsafeUninitializedCapacity: max(1, record.byteCount)) { target, count in
      record.copyBytes(to: target, from: 0)
      count = record.byteCount
    }
    let keyCount = Int(record.info.keyCount)
    self.init(record, key: bytes[..<keyCount], value: bytes[keyCount...])
  }

  init(_ record: VersionRecord, key: Bytes, value: Bytes) {
    self.init(
      key: key, value: value, createRevision: Revision(record.createRevision),
      modRevision: Revision(record.info.modRevision), version: record.version,
      lease: record.info.hasLease ? LeaseID(record.lease) : nil)
  }
}

extension VersionRecord {
  /// Copies key and value into `target`, from its byte `offset` on.
  func copyBytes(to target: UnsafeMutableBufferPointer<UInt8>, from offset: Int) {
    UnsafeMutableRawBufferPointer(rebasing: UnsafeMutableRawBufferPointer(target)[offset...])
      .copyMemory(from: keyAndValue)
  }
}
