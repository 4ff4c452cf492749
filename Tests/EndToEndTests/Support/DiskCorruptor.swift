import ClusterHarness

/// Corrupts the files of a stopped node.
struct DiskCorruptor {
  let cluster: Cluster
  let node: Int

  /// Flips a bit every 50,000 bytes in each snapshot, wherever `isHit` accepts the relative offset
  /// (0 to 1).
  /// - Returns: The number of snapshots.
  @discardableResult
  func corruptSnapshots(where isHit: (Double) -> Bool) throws -> Int {
    let names = Directory.names(in: cluster.directory(node) + "/snapshots")
      .filter { $0.hasPrefix("snapshot-") }
    for name in names {
      let path = "\(cluster.directory(node))/snapshots/\(name)"
      let size = TextFile.bytes(of: path).count
      for offset in stride(from: 1000, to: size, by: 50_000)
      where isHit(Double(offset) / Double(size)) {
        try TestDirectory.flipBit(in: path, at: offset)
      }
    }
    return names.count
  }

  /// Corrupts the body of each of the newest `count` records whose entry indexes all satisfy
  /// `isHit`.
  /// - Returns: The number of corrupted records.
  func corruptRecords(newest count: Int, where isHit: (Int) -> Bool) async throws -> Int {
    let dump = try await cluster.kvctl(["wal", "dump", "-o", "json", cluster.directory(node)])
    guard dump.code == 0 else { throw WALDumpError(description: dump.errors) }
    var records: [(location: String, segment: String, offset: Int, isHit: Bool)] = []
    for line in dump.output.split(separator: "\n") {
      let document = JSONFields(line)
      guard document["kind"] == "entry", let segment = document["segment"],
        let offset = document["offset"].flatMap({ Int($0) }),
        let index = document["index"].flatMap({ Int($0) })
      else { continue }
      let location = "\(segment)@\(offset)"
      if records.last?.location == location {
        records[records.count - 1].isHit = records[records.count - 1].isHit && isHit(index)
      } else {
        records.append((location, segment, offset, isHit(index)))
      }
    }
    let hit = records.suffix(count).filter { $0.isHit }
    // The offset is past the 64-byte record header.
    for record in hit {
      let path = "\(cluster.directory(node))/\(record.segment)"
      try TestDirectory.flipBit(in: path, at: record.offset + 70)
    }
    return hit.count
  }

  struct WALDumpError: Error, CustomStringConvertible { let description: String }
}
