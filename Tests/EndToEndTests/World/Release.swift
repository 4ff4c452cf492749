import Glibc
import Testing

/// What users of a release have: its binaries, data that they wrote, and the responses that they
/// gave. It is too large for the repository.
struct Release: Sendable {
  let commit: String

  /// Level 1.
  static let first = Release(commit: "67a7e5d")
  /// Level 3.
  static let second = Release(commit: "d29a9eb")
  /// Level 4.
  static let third = Release(commit: "1b4cc6d")

  /// In the folder that QUOIN_RELEASED names; else in `shared/released`, beside the repository.
  var folder: String {
    let root = #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(5)
    let all =
      getenv("QUOIN_RELEASED").map { String(cString: $0) }
      ?? root.joined(separator: "/") + "/shared/released"
    return "\(all)/\(commit)"
  }

  var isPresent: Bool { access(folder + "/contract.json", R_OK) == 0 }

  var remedy: Comment {
    "release \(commit) is not here: name the folder that holds it in QUOIN_RELEASED"
  }

  /// Unpacks a program or a text into `target`, and returns its path.
  func unpack(_ name: String, into target: String) async throws -> String {
    let path = "\(target)/\(name)"
    try await run("xz", ["-dc", "\(folder)/\(name).xz"], output: path)
    chmod(path, 0o755)
    return path
  }

  /// The directories of a stopped cluster of three, in `target`.
  func unpackData(into target: String) async throws {
    mkdir(target, 0o755)
    try await run("tar", ["-xJf", "\(folder)/data.tar.xz", "-C", target], output: "/dev/null")
  }

  private func run(_ tool: String, _ arguments: [String], output: String) async throws {
    let process = try ChildProcess(
      "/usr/bin/env", [tool] + arguments, output: output, errors: "/dev/null")
    try #require(try await process.waitUntilEnded() == .exit(0), "\(tool) \(arguments) failed")
  }
}
