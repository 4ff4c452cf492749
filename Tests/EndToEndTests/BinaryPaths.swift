import Glibc

/// The paths of the binaries under test.
struct BinaryPaths: Sendable {
  let kvnode: String
  let kvctl: String
  let vipguard: String

  /// The binaries in QUOIN_BIN, or nil if it is unset. Those next to the test bundle are not used,
  /// because unoptimized binaries would exceed the tests' timeouts.
  static let current: BinaryPaths? = getenv("QUOIN_BIN").map {
    let directory = String(cString: $0)
    return BinaryPaths(
      kvnode: "\(directory)/kvnode", kvctl: "\(directory)/kvctl", vipguard: "\(directory)/vipguard")
  }
}
