internal import Glibc

/// The locations of the executables under test.
package struct ExecutablePaths: Sendable {
  package let kvnode: String
  /// The path of a second kvnode version for mixed-version runs.
  package private(set) var other: String?

  /// Finds kvnode in `QUOIN_BIN` if that is set, or else next to the running executable.
  package static func find() throws(HarnessError) -> ExecutablePaths {
    let directory = getenv("QUOIN_BIN").map { String(cString: $0) } ?? directoryOfThisProcess
    guard let kvnode = directory.map({ $0 + "/kvnode" }), access(kvnode, X_OK) == 0 else {
      throw HarnessError("no kvnode beside this program: build it, or name its folder in QUOIN_BIN")
    }
    return ExecutablePaths(kvnode: kvnode)
  }

  /// Returns a copy with the path of a second kvnode version.
  package func withOtherVersion(_ other: String?) throws(HarnessError) -> ExecutablePaths {
    if let other, access(other, X_OK) != 0 { throw TextFile.failure("run", other) }
    var programs = self
    programs.other = other
    return programs
  }

  package var kvctl: String { path("kvctl") }
  package var vipguard: String { path("vipguard") }

  /// Returns the path of another Quoin executable in kvnode's directory.
  package func path(_ name: String) -> String {
    String(kvnode.dropLast("kvnode".count)) + name
  }

  /// The path of the running program.
  package static var ownPath: String? {
    var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
    let length = readlink("/proc/self/exe", &buffer, buffer.count)
    return length > 0 ? String(decoding: buffer[..<length], as: UTF8.self) : nil
  }

  private static var directoryOfThisProcess: String? {
    ownPath.flatMap { path in path.lastIndex(of: "/").map { String(path[..<$0]) } }
  }
}
