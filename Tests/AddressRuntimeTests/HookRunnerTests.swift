import Determinism
import Foundation
import Logging
import NIOCore
import NIOPosix
import NetworkTypes
import Synchronization
import Testing

@testable import AddressHosting
@testable import AddressRuntime

@Suite("The records of claim hooks")
struct HookRunnerTests {
  private final class Log: Sendable { let lines = Mutex<[String]>([]) }

  private struct Recorder: LogHandler {
    let output = Log()
    var metadata = Logger.Metadata()
    var logLevel = Logger.Level.warning

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
      get { metadata[key] }
      set { metadata[key] = newValue }
    }

    func log(event: LogEvent) { output.lines.withLock { $0.append("\(event.message)") } }
  }

  @Test("the record says whether the last claim succeeded")
  func outcome() async throws {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let directory = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path()
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let runner = HookRunner(
      programs: "/bin", directory: directory, loop: loop, log: Logger(label: "test"))
    for program in ["false", "true", "false"] {
      let claim = AssignmentHook(
        hook: program, address: "10.0.0.80", service: "db", fencingToken: 7,
        timeoutMilliseconds: 60_000)
      let done = loop.makePromise(of: Void.self)
      loop.execute { runner.run(.claim, claim) { _ in done.succeed() } }
      try await done.futureResult.get()
      #expect(runner.unreleased.map { $0.hasSucceeded == true } == [program == "true"])
    }
  }

  @Test("the record no longer reports success while the release hook runs")
  func releasing() async throws {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let directory = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path()
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    try "#!/bin/sh\ngrep -q hasSucceeded \(directory)/claims/$2; [ $? = 1 ]\n"
      .write(toFile: directory + "/probe", atomically: true, encoding: .utf8)
    try FileManager.default.setAttributes(
      [.posixPermissions: 0o755], ofItemAtPath: directory + "/probe")
    let runner = HookRunner(
      programs: directory, directory: directory + "/claims", loop: loop, log: Logger(label: "test"))
    let claim = AssignmentHook(
      hook: "probe", address: "10.0.0.80", service: "db", fencingToken: 7,
      timeoutMilliseconds: 60_000)
    var failures: [String?] = []
    for action in [AddressHookScheduler.Action.claim, .verify, .release] {
      let done = loop.makePromise(of: String?.self)
      loop.execute { runner.run(action, claim) { done.succeed($0) } }
      failures.append(try await done.futureResult.get())
    }
    #expect(failures == [nil, "failed", nil])
    #expect(runner.unreleased.isEmpty)
  }

  @Test("a pin's marker names its assignment, and an empty one the recorded claim")
  func marker() async throws {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let directory = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path()
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let runner = HookRunner(
      programs: "/bin", directory: directory, loop: loop, log: Logger(label: "test"))
    let address = try #require(IPAddress("10.0.0.80"))
    let claims = [3, 7].map {
      AssignmentHook(
        hook: "true", address: "\(address)", service: "db", fencingToken: $0,
        timeoutMilliseconds: 60_000)
    }
    let claimed = loop.makePromise(of: Void.self)
    loop.execute { runner.run(.claim, claims[0]) { _ in claimed.succeed() } }
    try await claimed.futureResult.get()
    for marker in [PinMarker(assignment: claims[1]), PinMarker(assignment: nil), .unknown, nil] {
      let done = loop.makePromise(of: String?.self)
      loop.execute { runner.mark(address, marker) { done.succeed($0) } }
      #expect(try await done.futureResult.get() == nil)
      #expect(runner.markedAsPinned[address] == marker)
      #expect(runner.unreleased.map(\.fencingToken) == [3])
    }
    try Data().write(to: URL(filePath: "\(directory)/\(address).pinned"))
    #expect(runner.markedAsPinned[address] == PinMarker(assignment: claims[0]))
    try FileManager.default.removeItem(atPath: "\(directory)/\(address)")
    #expect(runner.markedAsPinned[address] == .unknown)
  }

  @Test("a failed deletion is reported, and a missing record is not", arguments: [true, false])
  func deletion(fails: Bool) async throws {
    let (recorder, loop) = (Recorder(), MultiThreadedEventLoopGroup.singleton.next())
    let runner = HookRunner(
      programs: nil, directory: "/" + String(repeating: "x", count: fails ? 300 : 30), loop: loop,
      log: Logger(label: "test") { _ in recorder })
    let claim = AssignmentHook(
      hook: "notify", address: "10.0.0.80", service: "db", fencingToken: 7, timeoutMilliseconds: 1)
    let done = loop.makePromise(of: Void.self)
    loop.execute { runner.run(.release, claim) { _ in done.succeed() } }
    try await done.futureResult.get()
    let lines = recorder.output.lines.withLock { $0 }
    #expect(lines.map { $0.hasPrefix("cannot remove") } == (fails ? [true] : []))
  }
}
