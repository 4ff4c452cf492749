internal import Glibc

/// Skews the wall clock of individual nodes with libfaketime. Monotonic clocks are unaffected, as
/// with real clock errors.
package enum FakeClock {
  private static let libraries = ["x86_64-linux-gnu", "aarch64-linux-gnu"].map {
    "/usr/lib/\($0)/faketime/libfaketimeMT.so.1"
  }

  private static var library: String? { libraries.first { access($0, R_OK) == 0 } }

  /// The reason why libfaketime cannot be used, or nil if it is available.
  package static var unavailableReason: String? {
    library == nil ? "libfaketime is not installed (Debian: libfaketime)" : nil
  }

  /// Returns the environment variables for a node that reads its clock offset from `file`.
  static func variables(_ file: String) -> [String] {
    guard let library else { return [] }
    // Preload libc and libstdc++ so that their malloc and operator new replace jemalloc's. jemalloc
    // deadlocks with libfaketime: it reads the clock while initializing, and libfaketime allocates
    // memory on the first clock read.
    return [
      "LD_PRELOAD=\(library):libc.so.6:libstdc++.so.6", "FAKETIME_TIMESTAMP_FILE=\(file)",
      "FAKETIME_CACHE_DURATION=1", "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_DONT_RESET=1",
    ]
  }

  /// Sets the clock offset, in seconds.
  static func set(_ seconds: Int, _ file: String) throws(HarnessError) {
    try TextFile.write("\(seconds < 0 ? "" : "+")\(seconds)\n", to: file)
  }
}
