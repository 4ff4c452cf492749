import NIOCore
import TestTraits
import Testing

@testable import QuoinServer

@Suite("When backup.command runs", .serialized, .realTime, .timeLimit(.minutes(1)))
struct BackupCommandTests {
  private typealias Version = BackupCommandRunner.BackupWriteCounts

  /// Polls at time `second` until the command is idle. Returns whether `version` was copied.
  private func copies(
    _ command: inout BackupCommandRunner, _ version: Version, at second: Int64
  ) async throws -> Bool {
    repeat {
      command.poll(version, now: .uptimeNanoseconds(0) + .seconds(second))
      try await Task.sleep(for: .milliseconds(1))
    } while command.isRunning
    return command.abandon(version) == nil
  }

  @Test("immediately for new files, and with exponential backoff for heartbeats alone")
  func idle() async throws {
    var command = BackupCommandRunner("/bin/true", directory: "/")
    var runs: [Int64] = []
    for step in 1...20 {
      let (version, second) = (
        Version(files: step < 19 ? 1 : 2, heartbeats: step), Int64(step) * 10
      )
      if try await copies(&command, version, at: second) { runs.append(second) }
    }
    #expect(runs == [10, 20, 30, 50, 90, 170, 190, 200])
  }

  @Test("a command that keeps failing delays a stop by three attempts, and is reported")
  func failing() async throws {
    var command = BackupCommandRunner("/bin/false", directory: "/")
    let version = Version(files: 1)
    #expect(try await !copies(&command, version, at: 10))
    command.beginShutdown(version, now: .uptimeNanoseconds(0) + .seconds(10))
    var finished: [Bool] = []
    for second: Int64 in 11...13 {
      _ = try await copies(&command, version, at: second)
      finished.append(command.isFinished(version))
    }
    #expect(finished == [false, false, true])
    #expect(command.abandon(version) == "/bin/false did not exit with status 0")
  }
}
