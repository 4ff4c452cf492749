import Glibc
import Testing

@testable import LiveCluster

/// A temporary directory in which one test runs `faultlab live`. It is deleted when the test ends,
/// unless a run failed: its history and node logs cannot be reproduced from the seed.
final class FaultTestDirectory {
  let path: String
  private let binaryDirectory: String
  private var hasFailedRun = false

  private init(path: String, binaryDirectory: String) {
    self.path = path
    self.binaryDirectory = binaryDirectory
  }

  static func with(_ body: (FaultTestDirectory) async throws -> Void) async throws {
    let kvnode = try #require(try? ExecutablePaths.find().kvnode, "build kvnode first")
    var template = Array("/tmp/qlive-test-XXXXXX".utf8CString)
    _ = try #require(mkdtemp(&template))
    let path = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
    let directory = FaultTestDirectory(
      path: path, binaryDirectory: String(kvnode.dropLast("/kvnode".count)))
    defer { if !directory.hasFailedRun { Directory.remove(path) } }
    try await body(directory)
  }

  /// Runs `faultlab live`, expects it to pass and returns its output. The report is written to the
  /// `report` subdirectory.
  @discardableResult
  func runFaultTest(_ arguments: [String]) async throws -> String {
    let process = try ChildProcess(
      ["\(binaryDirectory)/faultlab", "live", "--out", path + "/report"] + arguments,
      log: path + "/log", variables: ["QUOIN_BIN=\(binaryDirectory)"])
    let status = await process.exitStatus(within: .seconds(200))
    process.terminate()
    let text = TextFile.read(path + "/log")
    if status != .exit(0) { hasFailedRun = true }
    #expect(status == .exit(0), "\(text)")
    return text
  }
}
