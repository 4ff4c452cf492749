/// The fixed-size metadata of a record, used for searching and counting.
struct VersionRecordMetadata {
  /// How a record stores its version number and create revision.
  enum VersionEncoding: UInt32 {
    /// The version number and create revision are not stored, because they are implied for a key's
    /// first version and for a tombstone.
    case none = 0
    /// Packed into one 64-bit word: `modRevision - createRevision` in the high half and the version
    /// number in the low half.
    case short = 1
    /// The create revision and the version number are stored in one 64-bit word each.
    case long = 2
    /// Stored like `long`. Marks a create revision and version number that were imported from
    /// another store (`ImportedKeyMetadata`) instead of derived from the key's previous version.
    case imported = 3
  }

  let modRevision: UInt64
  // `keyBits` and `valueBits` are bit fields. Their low 25 bits hold the key length and the value
  // length, respectively. Their top bits hold the tombstone flag, the lease flag and the version
  // encoding. The remaining bits of both fields together hold `order`.
  private let keyBits: UInt32
  private let valueBits: UInt32

  private static let flagBit: UInt32 = 1 << 31

  private static let countMask: UInt32 = 1 << 25 - 1

  init(
    modRevision: UInt64, keyCount: Int, valueCount: Int, isTombstone: Bool,
    versionEncoding: VersionEncoding,
    hasLease: Bool, order: UInt16
  ) {
    self.modRevision = modRevision
    keyBits = UInt32(keyCount) | UInt32(order >> 4) << 25 | (isTombstone ? Self.flagBit : 0)
    valueBits =
      UInt32(valueCount) | UInt32(order & 15) << 25 | versionEncoding.rawValue << 29
      | (hasLease ? Self.flagBit : 0)
  }

  var keyCount: UInt32 { keyBits & Self.countMask }
  var valueCount: UInt32 { valueBits & Self.countMask }
  /// The number of earlier writes in the same transaction (10 bits). Below feature level 4 it is
  /// always zero.
  var order: UInt16 { UInt16((keyBits >> 25 & 63) << 4 | valueBits >> 25 & 15) }
  /// Whether this record marks the key as deleted at `modRevision`.
  var isTombstone: Bool { keyBits & Self.flagBit != 0 }
  var hasLease: Bool { valueBits & Self.flagBit != 0 }
  var versionEncoding: VersionEncoding { VersionEncoding(rawValue: versionWords) ?? .none }
  /// The offset of the key in bytes, measured from the end of `VersionRecordHeader`. The
  /// calculation avoids branches because it runs in every search.
  var keyOffset: Int { Int(versionWords &+ valueBits >> 31) &* 8 }
  /// The combined size of the key and value in bytes.
  var byteCount: Int { Int(keyCount) + Int(valueCount) }

  private var versionWords: UInt32 { valueBits >> 29 & 3 }
}

/// The header that precedes a record's key and value in the same allocation.
struct VersionRecordHeader {
  let info: VersionRecordMetadata
  var superseded: Unmanaged<VersionRecord>?
}

/// One version of one key: metadata, key and value in a single allocation with 40 bytes of
/// overhead. Optional fields precede the key, in the cache line that a search reads anyway:
///
///     object 16 | info 16 | superseded 8 | [version 8 to 24] [lease 8] | key | value
///
/// A key's first version and a tombstone need no version fields.
///
/// Each record retains the version it superseded, forming a chain from newest to oldest, so old
/// versions need no tree entry.
///
/// Records are shared freely between trees, views and threads. They are immutable, except that
/// `VersionReclaimer` unlinks the tail of a chain once no view can read it. A `ManagedBuffer`
/// cannot be `Sendable`, so the types that hold records are instead.
final class VersionRecord: ManagedBuffer<VersionRecordHeader, UInt8> {
  static func make(
    key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, createRevision: UInt64,
    modRevision: UInt64, version: UInt64, lease: UInt64, order: UInt16 = 0,
    isImported: Bool = false, superseding old: consuming VersionRecord? = nil
  ) -> VersionRecord {
    let isTombstone = version == 0 && createRevision == 0
    let versionEncoding =
      isTombstone
      ? .none : isImported ? .imported : Self.versionEncoding(createRevision, modRevision, version)
    let info = VersionRecordMetadata(
      modRevision: modRevision, keyCount: key.count, valueCount: value.count,
      isTombstone: isTombstone, versionEncoding: versionEncoding, hasLease: lease != 0, order: order
    )
    let buffer = VersionRecord.create(minimumCapacity: info.keyOffset + info.byteCount) { _ in
      VersionRecordHeader(info: info, superseded: nil)
    }
    let record = unsafeDowncast(buffer, to: VersionRecord.self)
    if let old { record.supersede(old) }
    record.withUnsafeMutablePointerToElements { target in
      var bytes = UnsafeMutableRawPointer(target)
      switch versionEncoding {
      case .none: break
      case .short:
        let age = modRevision &- createRevision
        bytes.storeBytes(of: age << 32 | version, as: UInt64.self)
      case .long, .imported:
        bytes.storeBytes(of: createRevision, as: UInt64.self)
        bytes.storeBytes(of: version, toByteOffset: 8, as: UInt64.self)
      }
      bytes += info.keyOffset
      if lease != 0 { (bytes - 8).storeBytes(of: lease, as: UInt64.self) }
      if let base = key.baseAddress { bytes.copyMemory(from: base, byteCount: key.count) }
      if let base = value.baseAddress {
        (bytes + key.count).copyMemory(from: base, byteCount: value.count)
      }
    }
    return record
  }

  private static func versionEncoding(
    _ createRevision: UInt64, _ modRevision: UInt64, _ version: UInt64
  ) -> VersionRecordMetadata.VersionEncoding {
    let age = modRevision &- createRevision
    return age == 0 && version == 1
      ? .none : age | version <= UInt64(UInt32.max) ? .short : .long
  }

  /// Creates a record that marks `key` as deleted at `revision`.
  static func tombstone(
    key: UnsafeRawBufferPointer, at revision: UInt64, order: UInt16 = 0,
    superseding old: VersionRecord? = nil
  ) -> VersionRecord {
    make(
      key: key, value: UnsafeRawBufferPointer(start: nil, count: 0), createRevision: 0,
      modRevision: revision, version: 0, lease: 0, order: order, superseding: old)
  }

  // Frees the linked list of older versions iteratively, because recursive deinitialization could
  // overflow the stack.
  deinit {
    var next = takeSuperseded()
    while next != nil, isKnownUniquelyReferenced(&next) { next = next?.takeSuperseded() }
  }

  /// The record's metadata. It is read through a pointer to avoid runtime exclusivity checks, and
  /// to avoid reading the header's `superseded` link, which another thread may be clearing.
  var info: VersionRecordMetadata { withUnsafeMutablePointerToHeader { $0.pointee.info } }

  /// The previous version of this key, or nil if there is none or it was unlinked.
  ///
  /// Readers must use `StoreView.predecessor`, which checks that the link cannot be cleared
  /// concurrently.
  var superseded: VersionRecord? { unretainedSuperseded?.takeUnretainedValue() }

  /// The previous version, unretained. Valid until it is unlinked.
  var unretainedSuperseded: Unmanaged<VersionRecord>? {
    withUnsafeMutablePointerToHeader { $0.pointee.superseded }
  }

  /// Sets `old` as this record's previous version. Must be called before any view or other thread
  /// can see this record.
  func supersede(_ old: consuming VersionRecord) {
    let link = Unmanaged.passRetained(old)
    withUnsafeMutablePointerToHeader { $0.pointee.superseded = link }
  }

  /// Unlinks and returns the previous version.
  func takeSuperseded() -> VersionRecord? {
    withUnsafeMutablePointerToHeader { header in
      defer { header.pointee.superseded = nil }
      return header.pointee.superseded?.takeRetainedValue()
    }
  }

  /// A pointer to the key bytes, valid as long as the record is alive.
  var key: UnsafeRawBufferPointer {
    let info = info
    return bytes(at: info.keyOffset, count: Int(info.keyCount))
  }

  /// A pointer to the value bytes, valid as long as the record is alive.
  var value: UnsafeRawBufferPointer {
    let info = info
    return bytes(at: info.keyOffset + Int(info.keyCount), count: Int(info.valueCount))
  }

  /// The contiguous key and value bytes. Valid as long as the record is alive.
  var keyAndValue: UnsafeRawBufferPointer {
    let info = info
    return bytes(at: info.keyOffset, count: info.byteCount)
  }

  /// The revision that created the key; 0 in a tombstone.
  var createRevision: UInt64 {
    let info = info
    return switch info.versionEncoding {
    case .none: info.isTombstone ? 0 : info.modRevision
    case .short: info.modRevision &- number(at: 0) >> 32
    case .long, .imported: number(at: 0)
    }
  }

  /// The number of writes since the key was created, or 0 for a tombstone.
  var version: UInt64 {
    let info = info
    return switch info.versionEncoding {
    case .none: info.isTombstone ? 0 : 1
    case .short: number(at: 0) & UInt64(UInt32.max)
    case .long, .imported: number(at: 8)
    }
  }

  /// The lease ID, or 0 if the key has no lease.
  var lease: UInt64 {
    let info = info
    return info.hasLease ? number(at: info.keyOffset - 8) : 0
  }

  private func bytes(at offset: Int, count: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(
      start: withUnsafeMutablePointerToElements { UnsafeRawPointer($0 + offset) }, count: count)
  }

  private func number(at offset: Int) -> UInt64 {
    withUnsafeMutablePointerToElements {
      UnsafeRawPointer($0 + offset).loadUnaligned(as: UInt64.self)
    }
  }

  var position: KeyPosition { KeyPosition(key, revision: info.modRevision) }
  var isTombstone: Bool { info.isTombstone }
  /// The combined size of the key and value in bytes.
  var byteCount: Int { info.byteCount }
  var stats: SubtreeStats {
    SubtreeStats(
      records: 1, bytes: byteCount, maxRevision: info.modRevision, minCreateRevision: createRevision
    )
  }
}
