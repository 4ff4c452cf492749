import ArgumentParser
import CProcess
import Glibc
import Logging
import NIOCore

@testable import QuoinServer

/// A node whose requests come from its own I/O thread, without sockets, TLS or parsing. On two
/// cores no real client can saturate the replica thread. `scripts/bench/compare-etcd` runs this.
@main
struct ReplicaLoad: AsyncParsableCommand {
  @Option(help: "The node's node.yaml.") var config: String
  @Option(help: "The login token of the requests, if authentication is enabled.") var token: String?
  @Option(help: "The number of keys, which must exist.") var keys: Int
  @Option(help: "The length of the measurement.") var seconds: Int
  @Option(help: "The CPU that is reserved for the replica thread.") var cpu: Int32
  @Argument var operation: RequestGenerator.Operation

  /// Busy threads that share the replica thread's CPU. The followers and the generator share the
  /// other one, and together need more time per request than that thread does.
  private static let competitors = 3

  func run() async throws {
    let server = try await Server.start(
      configurationFile: config,
      logger: Logger(label: "") { StreamLogHandler.standardError(label: $0) })
    let replica = server.service.loops.replica
    let generator = try await makeGenerator(in: server)
    try await waitFor("leadership") { try await generator.run { $0.requestLeadership() } }
    try await generator.run { [token] in $0.start(token: token) }
    try await waitFor("responses") { try await generator.run { $0.completed > 0 } }
    let code = try await replica.submit { [cpu] in process_stay_on(cpu) }.get()
    guard code == 0 else { throw Failure(description: "cannot use CPU \(cpu): errno \(code)") }
    for _ in 0..<Self.competitors { CompetingThread.start(on: cpu) }
    try await Task.sleep(for: .milliseconds(500))

    let first = try await Sample(generator)
    try await Task.sleep(for: .seconds(seconds))
    print(try await Sample(generator).figures(since: first))
    fflush(nil)
    _exit(0)
  }

  private func makeGenerator(in server: Server) async throws -> NIOLoopBound<RequestGenerator> {
    let (loop, operation, keys) = (server.service.loops.replica, operation, keys)
    let made = loop.makePromise(of: NIOLoopBound<RequestGenerator>.self)
    loop.execute {
      guard let node = server.service.node?.value as? Node else {
        return made.fail(Failure(description: "the node belongs to no cluster"))
      }
      node.workers.collect {
        NIOLoopBound(RequestGenerator(operation, keys: keys, on: $0), eventLoop: $0.loop)
      } _: {
        made.succeed($0[0])
      }
    }
    return try await made.futureResult.get()
  }

  private func waitFor(_ goal: String, _ isReached: () async throws -> Bool) async throws {
    for _ in 0..<300 {
      if try await isReached() { return }
      try await Task.sleep(for: .milliseconds(100))
    }
    throw Failure(description: "no \(goal) within 30 s")
  }
}

struct Failure: Error, CustomStringConvertible {
  let description: String
}

extension NIOLoopBound<RequestGenerator> {
  func run<Result: Sendable>(_ body: @escaping @Sendable (RequestGenerator) -> Result) async throws
    -> Result
  {
    try await eventLoop.submit { body(value) }.get()
  }
}
