import Glibc
import Testing

@testable import LiveCluster

/// A temporary directory in which one test runs `faultlab live`. It is deleted when the test ends.
struct FaultTestDirectory {
  let path: String
  private let binaryDirectory: String

  static func with(_ body: (FaultTestDirectory) async throws -> Void) async throws {
    let kvnode = try #require(try? ExecutablePaths.find().kvnode, "build kvnode first")
    var template = Array("/tmp/qlive-test-XXXXXX".utf8CString)
    _ = try #require(mkdtemp(&template))
    let path = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
    defer { Directory.remove(path) }
    try await body(
      FaultTestDirectory(path: path, binaryDirectory: String(kvnode.dropLast("/kvnode".count))))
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
    #expect(status == .exit(0), "\(text)")
    return text
  }
}
