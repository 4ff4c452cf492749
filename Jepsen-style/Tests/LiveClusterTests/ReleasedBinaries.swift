import Glibc

@testable import LiveCluster

/// The binaries of a released version, which are kept outside the repository. Each release is a
/// directory containing `kvnode.xz`, under QUOIN_RELEASED or else under `shared/released` next to
/// the repository. Tests that need them are skipped if there are none.
struct ReleasedBinaries: CustomStringConvertible, Sendable {
  let directory: String
  let description: String

  static let all: [ReleasedBinaries] = {
    let configured = getenv("QUOIN_RELEASED").map { String(cString: $0) }
    let root = #filePath.split(separator: "/").dropLast(4).map { "/\($0)" }.joined()
    let parent = root.split(separator: "/").dropLast().map { "/\($0)" }.joined()
    let releasesDirectory = configured ?? parent + "/shared/released"
    return Directory.names(in: releasesDirectory).filter {
      access("\(releasesDirectory)/\($0)/kvnode.xz", R_OK) == 0
    }
    .map { ReleasedBinaries(directory: "\(releasesDirectory)/\($0)", description: $0) }
  }()

  /// Decompresses `program` into `directory` and returns its path.
  func unpack(_ program: String, into directory: String) throws -> String {
    let path = "\(directory)/\(program)-\(description)"
    // This needs several seconds of processor time, which it shares with the other lanes of tests.
    _ = try ExternalCommand.run(
      [
        "sh", "-c", "xz --decompress --stdout \"$0\" > \"$1\" && chmod 755 \"$1\"",
        "\(self.directory)/\(program).xz", path,
      ], timeoutSeconds: 120)
    return path
  }
}
