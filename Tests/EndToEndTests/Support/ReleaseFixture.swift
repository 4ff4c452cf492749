import Glibc
import RaftTypes
import Testing

/// The data that a release wrote, as `Tests/ReleasedData/README.md` describes it.
struct ReleaseFixture: Sendable, CustomStringConvertible {
  let description: String
  let level: FeatureLevel

  static let level1 = ReleaseFixture("67a7e5d", level: 1)
  static let level2 = ReleaseFixture("d29a9eb-level2", level: 2)
  static let level3 = ReleaseFixture("d29a9eb", level: 3)
  static let level4 = ReleaseFixture("1b4cc6d", level: 4)
  static let level5 = ReleaseFixture("7fc41384", level: 5)
  static let level6 = ReleaseFixture("341ddb09", level: 6)
  static let killed = ReleaseFixture("7fc41384-killed", level: 5)
  static let encrypted = ReleaseFixture("d29a9eb-tls", level: 3)
  static let pinned = ReleaseFixture("7fc41384-pin", level: 5)

  private init(_ name: String, level: UInt8) {
    description = name
    self.level = FeatureLevel(level)
  }

  var directory: String {
    let tests = #filePath.split(separator: "/").dropLast(3).map { "/\($0)" }.joined()
    return "\(tests)/ReleasedData/\(self)"
  }

  var dataArchive: String { directory + "/data.tar.xz" }

  /// Unpacks the data directories of a stopped three-node cluster into `target`.
  func unpackData(into target: String, beside cluster: Cluster) async throws {
    mkdir(target, 0o755)
    let unpacked = try await cluster.run("tar", ["-xJf", dataArchive, "-C", target])
    try #require(unpacked.code == 0, "\(unpacked.errors)")
  }
}
