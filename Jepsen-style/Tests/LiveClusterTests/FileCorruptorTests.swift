import Determinism
import Glibc
import RaftTypes
import Testing

@testable import LiveCluster

@Suite("On-disk corruption")
struct FileCorruptorTests {
  @Test("bits flip only in the used part of a file, each in a different sector")
  func flips() throws {
    try withFile(content: 10_000, zeros: 90_000) { file in
      let before = TextFile.bytes(of: file)
      var random = SeededRandom(seed: 3)
      let offsets = try FileCorruptor.flip(file, bits: 8, &random)
      let after = TextFile.bytes(of: file)
      let changed = before.indices.filter { before[$0] != after[$0] }
      #expect(changed == offsets.sorted() && !offsets.isEmpty)
      #expect(changed.allSatisfy { $0 < 10_000 })
      #expect(changed.allSatisfy { (before[$0] ^ after[$0]).nonzeroBitCount == 1 })
      #expect(Set(changed.map { $0 / 4096 }).count == changed.count)
    }
  }

  @Test("a file of zeros is not corrupted")
  func zeros() throws {
    try withFile(content: 0, zeros: 5000) { file in
      var random = SeededRandom(seed: 1)
      #expect(try FileCorruptor.usedBytes(file) == 0)
      let offsets = try FileCorruptor.flip(file, bits: 3, &random)
      #expect(offsets.isEmpty)
      let length = try FileCorruptor.truncate(file, &random)
      #expect(length == nil)
    }
  }

  @Test("truncation cuts within the used part of a file")
  func truncation() throws {
    try withFile(content: 3000, zeros: 3000) { file in
      var random = SeededRandom(seed: 2)
      let end = try FileCorruptor.truncate(file, &random)
      let length = try #require(end)
      #expect(length < 3000 && TextFile.bytes(of: file).count == length)
    }
  }

  @Test("corrupting all nodes leaves exactly one intact copy of each entry")
  func oneIntactCopy() {
    let contents = [
      NodeID(1): CorruptionPlan.DiskContents(first: 400, last: 900),
      NodeID(2): CorruptionPlan.DiskContents(first: 1, last: 900),
      NodeID(3): CorruptionPlan.DiskContents(first: 1, last: 870),
    ]
    let plan = CorruptionPlan(rotatingOver: contents)
    var kept: Set<NodeID> = []
    for index in UInt64(1)...900 {
      let intact = contents.filter {
        $0.value.hasEntry(index) && !plan.mayCorrupt(index, of: $0.key)
      }
      #expect(intact.count == 1, "entry \(index)")
      kept.formUnion(intact.keys)
    }
    #expect(kept.count == 3)
  }

  @Test("a minority plan may corrupt anything on its victims and nothing elsewhere")
  func minority() {
    let plan = CorruptionPlan([:], victims: [NodeID(2)])
    #expect(plan.mayCorrupt(5, of: NodeID(2)) && plan.mayCorruptSlice(0, of: NodeID(2)))
    #expect(!plan.mayCorrupt(5, of: NodeID(1)) && !plan.mayCorruptSlice(0, of: NodeID(3)))
  }

  @Test("no snapshot corruption is planned for a node without a snapshot")
  func noSnapshot() {
    let plan = CorruptionPlan(rotatingOver: [
      NodeID(1): CorruptionPlan.DiskContents(first: 1, last: 2)
    ])
    #expect(!plan.mayCorruptSlice(0, of: NodeID(1)))
  }

  private func withFile(content: Int, zeros: Int, _ body: (String) throws -> Void) throws {
    var template = Array("/tmp/qlive-damage-XXXXXX".utf8CString)
    let descriptor = mkstemp(&template)
    try #require(descriptor >= 0)
    close(descriptor)
    let path = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
    defer { unlink(path) }
    let bytes = Array(repeating: UInt8(7), count: content) + Array(repeating: 0, count: zeros)
    try TextFile.write(bytes, to: path)
    try body(path)
  }
}
