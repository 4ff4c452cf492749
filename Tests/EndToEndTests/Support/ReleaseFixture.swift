import ClusterHarness
import Glibc
import RaftTypes
import Testing

/// A release's binaries, the data that they wrote, and their recorded responses. These files are
/// too large for the repository.
struct ReleaseFixture: Sendable {
  let commit: String
  let level: FeatureLevel

  static let level1 = ReleaseFixture(commit: "67a7e5d", level: .first)
  static let level3 = ReleaseFixture(commit: "d29a9eb", level: FeatureLevel(3))
  static let level4 = ReleaseFixture(commit: "1b4cc6d", level: FeatureLevel(4))
  static let level5 = ReleaseFixture(commit: "7fc41384", level: FeatureLevel(5))
  static let level6 = ReleaseFixture(commit: "341ddb09", level: FeatureLevel(6))

  /// The fixture's directory: under QUOIN_RELEASED if set, otherwise under `shared/released` next
  /// to the repository.
  var directory: String {
    let root = #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(5)
    let all =
      getenv("QUOIN_RELEASED").map { String(cString: $0) }
      ?? root.joined(separator: "/") + "/shared/released"
    return "\(all)/\(commit)"
  }

  var isPresent: Bool { access(directory + "/contract.json", R_OK) == 0 }

  var skipReason: Comment {
    "release \(commit) is not here: name the folder that holds it in QUOIN_RELEASED"
  }

  /// Unpacks a program or a text into `target`, and returns its path.
  func unpack(_ name: String, into target: String) async throws -> String {
    let path = "\(target)/\(name)"
    try await run("xz", ["-dc", "\(directory)/\(name).xz"], output: path)
    chmod(path, 0o755)
    return path
  }

  /// Unpacks the data directories of a stopped three-node cluster into `target`.
  func unpackData(into target: String) async throws {
    mkdir(target, 0o755)
    try await run("tar", ["-xJf", "\(directory)/data.tar.xz", "-C", target], output: "/dev/null")
  }

  private func run(_ tool: String, _ arguments: [String], output: String) async throws {
    let process = try ChildProcess([tool] + arguments, log: output, errors: "/dev/null")
    try #require(try await process.waitForExit() == .exit(0), "\(tool) \(arguments) failed")
  }
}
