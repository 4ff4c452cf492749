import BinaryCodec
import Determinism
import EntryFormat
import RaftTypes
import Testing

@testable import WriteAheadLog

@Suite("Which records are compressed")
struct RecordCompressorTests {
  private static let text = [UInt8](repeating: 7, count: Limits.compressionThreshold)
  private static let noise: [UInt8] = {
    var random = SeededRandom(seed: 9)
    return text.map { _ in UInt8(truncatingIfNeeded: random.next()) }
  }()

  /// Returns the number of records that `compressor` skips before it tries compression again.
  private func skipCount(after compressor: RecordCompressor) -> Int {
    var compressor = compressor
    var count = 0
    while compressor.compress(Self.text[...]) == nil { count += 1 }
    return count
  }

  @Test("a body is stored compressed only if that saves at least a quarter")
  func saving() throws {
    // Builds `count` random bytes followed by one repeated byte.
    func body(noise count: Int) -> [UInt8] {
      Array(Self.noise.prefix(count)) + Self.text.dropFirst(count)
    }
    var kept = 0
    for count in stride(from: 0, through: Self.noise.count, by: 64) {
      let body = body(noise: count)
      let smallest = LZ4.compressBlock(body[...])?.count ?? body.count
      var compressor = RecordCompressor()
      let block = compressor.compress(body[...])
      #expect((block != nil) == (smallest <= body.count * 3 / 4))
      if let block {
        kept += 1
        #expect(try LZ4.decompressBlock(block[...], length: body.count, limit: 1 << 20) == body)
      }
    }
    #expect(kept > 64 && kept < 128)
  }

  @Test("bodies below the threshold are skipped and do not affect the backoff")
  func threshold() {
    var compressor = RecordCompressor()
    #expect(compressor.compress(Self.text.dropLast()) == nil)
    #expect(compressor.compress(Self.noise.dropLast()) == nil)
    #expect(skipCount(after: compressor) == 0)
  }

  @Test("each consecutive failure doubles the backoff, up to the limit")
  func backoff() {
    var compressor = RecordCompressor()
    var skipCounts: [Int] = []
    for _ in 0..<8 {
      for _ in 0...skipCount(after: compressor) { _ = compressor.compress(Self.noise[...]) }
      skipCounts.append(skipCount(after: compressor))
    }
    #expect(skipCounts == [1, 2, 4, 8, 16, 32, 32, 32])
    #expect(skipCounts.last == Limits.maxCompressionSkips)
  }

  @Test("one compressible record resets the backoff")
  func recovery() {
    var compressor = RecordCompressor()
    for _ in 0..<1000 { _ = compressor.compress(Self.noise[...]) }
    while compressor.compress(Self.text[...]) == nil {}
    #expect(skipCount(after: compressor) == 0)
    _ = compressor.compress(Self.noise[...])
    #expect(skipCount(after: compressor) == 1)
  }

  @Test("compression continues when compressible and random records alternate")
  func alternatingRecords() {
    var compressor = RecordCompressor()
    var blocks = 0
    for iteration in 0..<400 {
      let body = iteration % 2 == 0 ? Self.noise : Self.text
      if compressor.compress(body[...]) != nil { blocks += 1 }
    }
    #expect(blocks >= 50)
  }

  @Test("the backoff carries across segments, and all entries read back")
  func log() throws {
    let (disk, log) = try LogFixtures.log()
    let random = LogFixtures.entries(1, 2...12, size: 9000)
    let compressible = (13...49).map {
      Entry(
        position: LogFixtures.position(1, $0), logTime: .zero, payload: .command(Self.text[...]))
    }
    for entry in random + compressible {
      try log.append([entry])
      try log.sync()
    }
    var compressed: [LogIndex: Bool] = [:]
    var segments: Set<String> = []
    try LogInspection(disk).run { finding in
      guard case .record(let record, let entries) = finding else { return }
      segments.insert(record.path)
      for entry in entries { compressed[entry.index] = record.isCompressed }
    }
    #expect(segments.count > 4)
    // Compression fails on random records 1, 3, 6 and 11. The fourth failure skips eight records.
    #expect(compressed.filter { $0.value }.map { $0.key.number }.sorted() == Array(21...49))
    #expect(try LogFixtures.recover(disk).entries.suffix(48) == (random + compressible)[...])
  }
}
