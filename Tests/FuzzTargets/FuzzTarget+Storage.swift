import BinaryCodec
import ClientProtocol
import KeyValueStore
import RaftTypes

@testable import WriteAheadLog

extension FuzzTarget {
  /// The input is a log record. Its header gets a correct checksum first.
  static func record(_ input: [UInt8]) {
    let size = OnDiskFormat.recordHeaderSize
    guard input.count >= size else { return }
    _ = try? SegmentHeader.decode(in: input, path: "")
    let block = checksummed(input[..<(size - 4)])
    guard let header = try? RecordHeader.decode(.head, in: block[...]) else { return }
    _ = (header.last, header.copyOffset, header.end)
    let entries = try? RecordBody.decode(input[size...].prefix(header.stored), as: header)
    precondition(entries?.count ?? header.count == header.count)
  }

  /// The input is a series of commands, each after its length in two bytes. Every replica applies
  /// what a client sends, so no command may trap, and the resulting state must fit a snapshot.
  static func command(_ input: [UInt8]) {
    var store = Store()
    let start = LogPosition(term: .zero, index: store.appliedIndex.next)
    _ = store.apply(Entry(position: start, logTime: .zero, payload: .level(.newest)))
    var rest = input[...]
    while let low = rest.popFirst(), let high = rest.popFirst() {
      let command = rest.prefix(Int(high) << 8 | Int(low))
      rest = rest.dropFirst(command.count)
      let index = store.appliedIndex.next
      _ = store.apply(command, at: index, time: LogTime(milliseconds: index.number * 1000))
    }
    checkSnapshot(of: store)
  }

  /// The input is a snapshot's content, and also the descriptor in a snapshot file's header.
  static func snapshot(_ input: [UInt8]) {
    var header = ByteWriter()
    header.write(SnapshotFileFormat.magic)
    header.write(UInt16(OnDiskFormat.version))
    header.write(UInt16(0))
    header.write(UInt32(input.count))
    _ = SnapshotHeader.parse(checksummed((header.bytes + input)[...])[...])
    // The first attempt reveals the state hash, which the fuzzer could not find.
    do { _ = try decode([input[...]], stateHash: 0) } catch {
      guard case .hashMismatch(_, let hash) = error else { return }
      guard let store = try? decode(chunks(of: input), stateHash: hash) else {
        preconditionFailure("the snapshot is rejected only when it is read in chunks")
      }
      checkSnapshot(of: store)
    }
  }

  private static func checkSnapshot(of store: Store) {
    let chunks = SnapshotEncoder(store.view()).map { $0[...] }
    do { _ = try decode(chunks, stateHash: store.stateHash) } catch {
      preconditionFailure("the store cannot be restored from its own snapshot: \(error)")
    }
  }

  private static func decode(_ chunks: [Bytes], stateHash: UInt64) throws(SnapshotError) -> Store {
    var decoder = SnapshotDecoder()
    for chunk in chunks { try decoder.consume(chunk) }
    return try decoder.finish(stateHash: stateHash)
  }

  private static func checksummed(_ bytes: Bytes) -> [UInt8] {
    bytes + withUnsafeBytes(of: Checksum.crc32c(bytes).littleEndian) { Array($0) }
  }
}
