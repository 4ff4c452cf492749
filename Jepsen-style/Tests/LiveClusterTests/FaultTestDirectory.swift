import Testing

@testable import LiveCluster

/// A temporary directory in which one test runs `faultlab live`. It is deleted when the test ends,
/// unless a run failed: its history and node logs cannot be reproduced from the seed.
final class FaultTestDirectory {
  private let directory: TemporaryDirectory

  var path: String { directory.path }

  private init(_ directory: TemporaryDirectory) { self.directory = directory }

  /// - Parameter onDisk: Whether the run needs real syncs, as faults of the nodes do.
  static func with(onDisk: Bool = true, _ body: (FaultTestDirectory) async throws -> Void)
    async throws
  {
    let directory = FaultTestDirectory(try TemporaryDirectory(onDisk: onDisk))
    defer { withExtendedLifetime(directory) {} }
    try await body(directory)
  }

  /// Runs `faultlab live`, expects it to pass and returns its output. The report is written to the
  /// `report` subdirectory.
  @discardableResult
  func runFaultTest(_ arguments: [String]) async throws -> String {
    let process = try ChildProcess(
      [try ExecutablePaths.find().path("faultlab"), "live", "--out", path + "/report"] + arguments,
      log: path + "/log")
    let status = await process.exitStatus(within: .seconds(200))
    process.killAndWait()
    let text = TextFile.read(path + "/log")
    if status != .exit(0) { directory.keep() }
    #expect(status == .exit(0), "\(text)")
    return text
  }
}
