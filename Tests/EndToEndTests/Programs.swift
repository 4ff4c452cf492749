import Glibc

/// Where the programs under test are.
struct Programs: Sendable {
  let kvnode: String
  let kvctl: String

  /// In the directory that QUOIN_BIN names. Unoptimised binaries would miss the tests' timeouts, so
  /// those beside the test bundle are not taken.
  static let found: Programs? = getenv("QUOIN_BIN").map {
    let folder = String(cString: $0)
    return Programs(kvnode: "\(folder)/kvnode", kvctl: "\(folder)/kvctl")
  }
}
