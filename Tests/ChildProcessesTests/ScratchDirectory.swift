import ChildProcesses
import Foundation
import Testing

/// A directory for the scripts of one test. They find it in `$D`.
final class ScratchDirectory {
  /// Starts three descendants that ignore SIGTERM: a child, an orphan, and an orphan in a session
  /// of its own. Each writes its pid to a file.
  static let descendants = """
    sleeper='trap "" TERM; echo $$ > "$D/$0"; exec sleep 60'
    sh -c "$sleeper" child &
    (sh -c "$sleeper" orphan &)
    (setsid sh -c "$sleeper" daemon &)

    """

  let path = NSTemporaryDirectory() + "quoin-children-" + UUID().uuidString

  init() throws {
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }

  func shell(_ script: String) -> ProcessInvocation {
    ProcessInvocation(["sh", "-c", script], environment: ["D": path])
  }

  func text(_ name: String) -> String {
    (try? String(contentsOfFile: "\(path)/\(name)", encoding: .utf8)) ?? ""
  }

  /// The pids of `descendants`, once all run.
  func pids() async throws -> [Int32] {
    let names = ["child", "orphan", "daemon"]
    try await waitUntil { names.allSatisfy { text($0).hasSuffix("\n") } }
    return try names.map { try #require(Int32(text($0).dropLast())) }
  }
}

/// Whether the process exists and is not a zombie. How soon orphans are reaped depends on the
/// machine.
func isRunning(_ pid: Int32) -> Bool {
  guard let file = fopen("/proc/\(pid)/stat", "re") else { return false }
  defer { fclose(file) }
  var bytes = [UInt8](repeating: 0, count: 256)
  let count = fread(&bytes, 1, bytes.count, file)
  return count > 0 && !String(decoding: bytes[..<count], as: UTF8.self).contains(") Z ")
}

func waitUntil(
  sourceLocation: SourceLocation = #_sourceLocation, _ condition: () -> Bool
) async throws {
  let end = ContinuousClock.now + .seconds(30)
  while !condition() {
    try #require(ContinuousClock.now < end, "timed out", sourceLocation: sourceLocation)
    try await Task.sleep(for: .milliseconds(5))
  }
}
