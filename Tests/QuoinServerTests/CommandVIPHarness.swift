import AddressOwnership
import Determinism
import Glibc
import HTTPAPI
import Logging
import NIOCore
import NIOPosix
import NetworkTypes
import NodeRuntime
import ProcessSupport
import Replica
import Synchronization

@testable import QuoinServer

/// Runs a VIP driver in `command` mode, with a shell script as its program.
final class CommandVIPHarness: Sendable {
  // Tests run in parallel, so each needs its own port.
  private static let ports = Atomic<UInt16>(UInt16(31_000 + getpid() % 1000))
  private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
  private let driver: NIOLoopBound<CommandVIPDriver>
  private let events = Mutex<[VIPOwnershipEvent]>([])
  private let reportedProblems = Mutex<[String?]>([])
  let program: String
  let invocationLog: String

  /// - Parameters:
  ///   - script: The body of an sh(1) script. `$1`, `$2` and `$3` are the action, address and term.
  ///   - exists: Whether the program file exists.
  init(_ script: String, exists: Bool = true) async throws {
    let name = "/tmp/kvnode-hook-\(getpid())-\(Self.ports.add(1, ordering: .relaxed).newValue)"
    let port = Self.ports.add(1, ordering: .relaxed).newValue
    invocationLog = name + ".log"
    let program = name + ".sh"
    self.program = program
    let text = Array("#!/bin/sh\necho \"$@\" >> \(invocationLog)\n\(script)\n".utf8)
    let file = open(program, O_CREAT | O_WRONLY | O_CLOEXEC, 0o700)
    _ = write(file, text, text.count)
    close(file)
    if !exists { unlink(program) }
    let loop = group.next()
    driver = try await loop.submit {
      let address = IPAddress("10.255.78.100") ?? .unspecified(.v4)
      let binding = VIPConfiguration.Binding(addresses: [address], port: port)
      var log = Logger(label: "test")
      log.logLevel = .critical
      let driver = CommandVIPDriver(
        binding, program: program,
        listeners: ClientListeners(
          serving: HTTPServer(on: loop, port: try UninitializedNodeResponder.forTesting())),
        on: loop,
        log: log)
      return NIOLoopBound(driver, eventLoop: loop)
    }.get()
    try await loop.submit {
      self.driver.value.submit = { input in
        if case .address(let firstEvent) = input { self.events.withLock { $0.append(firstEvent) } }
        if case .addressProblem(let found) = input {
          self.reportedProblems.withLock { $0.append(found) }
        }
      }
    }.get()
    try await loop.flatSubmit { self.driver.value.start() }.get()
  }

  deinit {
    unlink(program)
    unlink(invocationLog)
    try? group.syncShutdownGracefully()
  }

  var problems: [String?] { reportedProblems.withLock { $0 } }

  /// Performs `action`. For a release, waits until it has completed.
  func perform(_ action: VIPHostAction) async throws {
    let loop = group.next()
    try await loop.flatSubmit {
      self.driver.value.perform(action) ?? loop.makeSucceededVoidFuture()
    }.get()
  }

  /// Waits for the first event. Returns nil after about three seconds without one.
  func firstEvent() async throws -> VIPOwnershipEvent? {
    for _ in 0..<3000 {
      if let first = events.withLock({ $0.first }) { return first }
      usleep(1000)
    }
    return nil
  }

  /// The arguments of each run of the program.
  var invocations: [String] {
    guard let file = fopen(invocationLog, "r") else { return [] }
    defer { fclose(file) }
    var bytes = [UInt8](repeating: 0, count: 4096)
    let count = fread(&bytes, 1, bytes.count, file)
    return String(decoding: bytes[..<count], as: UTF8.self).split(separator: "\n")
      .map(String.init)
  }

  func deadline(_ span: TimeSpan) -> Instant { BootClock.now() + span }
}
