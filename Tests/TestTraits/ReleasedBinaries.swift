import Glibc
package import Testing

/// The binaries of the last release, which are too large for the repository. They are under
/// QUOIN_RELEASED, or else under `shared/released` next to the repository.
package enum ReleasedBinaries {
  package static let commit = "341ddb09"

  /// The path of a program, compressed with xz.
  package static func archive(of program: String) -> String {
    let parent = #filePath.split(separator: "/").dropLast(4).map { "/\($0)" }.joined()
    let releases = getenv("QUOIN_RELEASED").map { String(cString: $0) }
    return "\(releases ?? parent + "/shared/released")/\(commit)/\(program).xz"
  }

  package static let arePresent = ConditionTrait.enabled(
    if: access(archive(of: "kvnode"), R_OK) == 0,
    "needs the binaries of \(commit): name the folder that holds that release in QUOIN_RELEASED")
}
