import ClientProtocol
import Foundation
import Logging
import NIOCore
import NIOPosix
import TestTraits
import Testing

@testable import AddressHosting
@testable import AddressRuntime

@Suite("Program and process checks", .realTime)
struct ProgramCheckTests {
  private func withDirectory<Value>(
    _ files: [String: String], _ body: (String) async throws -> Value
  ) async throws -> Value {
    let directory = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
    defer { try? FileManager.default.removeItem(at: directory) }
    for (name, text) in files {
      let file = directory.appending(path: name)
      try FileManager.default.createDirectory(
        at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
      try Data(text.utf8).write(to: file)
    }
    return try await body(directory.path())
  }

  private func run(_ probe: HealthCheck.Probe) async throws -> HostingEvent {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let event = loop.makePromise(of: HostingEvent.self)
    loop.execute {
      let runner = HostTaskRunner(
        programs: "/bin", claimsDirectory: "", on: loop, log: Logger(label: "test")
      ) { _ in nil }
      runner.onEvent = { event.succeed($0) }
      event.futureResult.assumeIsolated().whenComplete { _ in withExtendedLifetime(runner) {} }
      runner.start(.check(probe), as: 1)
    }
    return try await event.futureResult.get()
  }

  @Test(
    "a failure has its status and its last line, which is bounded and printable",
    arguments: [
      ("echo a; echo \"$1\" >&2; echo; exit 3", "exit status 3", "$(id) * 'x'"),
      ("seq 100000; exit 1", "exit status 1", "100000"), ("exit 2", "exit status 2", ""),
      (#"printf 'a\033b'; kill -9 $$"#, "signal 9", "a b"),
      ("printf %0999d 0; exit 1", "exit status 1", String(repeating: "0", count: 200)),
    ] as [(String, String, String)])
  func failure(script: String, status: String, line: String) async throws {
    let event = try await run(.program("sh", arguments: ["-c", script, "sh", "$(id) * 'x'"]))
    #expect(event == .programFailed(1, failure: "the program failed with \(status)", output: line))
  }

  @Test("a program that passes reports no output, and a process check reads /proc")
  func pass() async throws {
    #expect(try await run(.program("echo", arguments: ["a"])) == .finished(1, failure: nil))
    let name = try String(contentsOfFile: "/proc/self/comm", encoding: .utf8).dropLast()
    #expect(try await run(.process(String(name))) == .finished(1, failure: nil))
  }

  @Test("a process matches by its whole name, unless it is a zombie")
  func processes() async throws {
    let files = [
      "1/stat": "1 (init) S 0", "2/stat": "2 (dead) Z 1", "3/stat": "3 (a) S (b) Z 1",
      "4/stat": "4 (kube-controller) S 1", "4/cmdline": "/bin/kube-controller-manager\0-v\0",
      "5/stat": "5 (threads) Z 1 5 5 0 -1 0 0 0 0 0 0 0 0 0 20 0 2 0 7",
      "6/stat": "6 (exited) Z 1 6 6 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 7",
    ]
    let names = [
      "init", "ini", "dead", "a", "kube-controller-manager", "kube-controller-other", "threads",
      "exited",
    ]
    let found = try await withDirectory(files) { proc in
      names.filter { ProcessCheck.failure($0, in: proc) == nil }
    }
    #expect(found == ["init", "kube-controller-manager", "threads"])
  }

  @Test("a /proc that hides other users' processes is named as the cause")
  func hidden() async throws {
    let failure = try await withDirectory(["7/stat": "7 (kvnode) S 1"]) {
      ProcessCheck.failure("haproxy", in: $0)
    }
    #expect(failure?.contains("hidepid") == true)
  }

  @Test("the shipped unit lets kvnode see other users' processes")
  func unit() throws {
    let path = URL(filePath: #filePath).deletingLastPathComponent()
      .appending(path: "../../scripts/systemd/quoin-kvnode.service").standardized
    let unit = try String(contentsOf: path, encoding: .utf8)
    #expect(!unit.contains("\nProtectProc=") && !unit.contains("\nPrivatePIDs="))
  }
}
