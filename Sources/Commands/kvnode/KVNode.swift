import CBuildInfo
import CProcess
import FoundationEssentials
import Glibc
import LineOutput
import Logging
import NodeConfig
import QuoinServer
import UnixSignals

/// `kvnode`: one node of a cluster. Exits 0 after a clean stop, 2 when its configuration is
/// unusable, 1 when it cannot start or go on; the last line on standard error says why and what to
/// do.
@main
enum KVNode {
  // The event loop logs, and must not wait for whoever reads.
  private static let lines = LineWriter(program: "kvnode")
  private static let checkFlag = "--check-config"

  static func main() async {
    // A peer or client that hangs up must cost a write, not the process.
    signal(SIGPIPE, SIG_IGN)
    process_ignore_reload_signals()
    ProcessFacts.begin()
    if CommandLine.arguments.dropFirst().first == "join" { join() }
    if CommandLine.arguments.contains(where: { $0 == "--help" || $0 == "-h" }) {
      return print(usage)
    }
    if CommandLine.arguments.dropFirst() == ["--version"] {
      return print("kvnode " + String(cString: build_version()))
    }
    var configuration: NodeConfiguration
    do throws(ConfigurationFault) {
      configuration = try NodeConfiguration.load(
        CommandLine.arguments.filter { $0 != checkFlag },
        environment: ProcessInfo.processInfo.environment)
    } catch {
      end(2, "kvnode: \(error)")
    }
    if CommandLine.arguments.contains(checkFlag) {
      do {
        try ProcessUser.impersonate(configuration)
        try configuration.check()
      } catch {
        end(2, "kvnode: \(error)")
      }
      return print("the configuration is valid")
    }
    configuration.version = String(cString: build_version())
    configuration.processMetrics = Heap.write
    do {
      try ProcessUser.settle(configuration) { warning in
        // Unbuffered, because the process is about to be replaced.
        let line = Array("kvnode: \(warning)\n".utf8)
        _ = write(STDERR_FILENO, line, line.count)
      }
      OpenFiles.raiseLimit()
      try await run(configuration)
    } catch {
      end(1, "kvnode: \(error)")
    }
    lines.finish()
  }

  /// The command line's program knows how: it talks to the cluster, and starts this one.
  private static func join() -> Never {
    let words = ["kvctl", "member"] + CommandLine.arguments.dropFirst()
    let arguments = words.map { strdup($0) } + [nil]
    if let beside = Executable.neighbour("kvctl") { execv(beside, arguments) }
    execvp("kvctl", arguments)
    end(1, "kvnode: join requires kvctl, which was not found in kvnode's directory or in PATH")
  }

  private static func run(_ configuration: NodeConfiguration) async throws {
    let format = configuration.logFormat
    LoggingSystem.bootstrap { NodeLogHandler(label: $0, format: format, stream: lines) }
    // Trapped first, so that a signal during startup stops the node cleanly once it has started.
    let signals = await UnixSignalsSequence(trapping: .sigterm, .sigint)
    // Further signals must not interrupt the shutdown.
    defer { withExtendedLifetime(signals) {} }
    let server = try await Server(configuration, logger: nil, ownsProcess: true)
    ServiceManager.serving(on: server.eventLoop)
    Task {
      var iterator = signals.makeAsyncIterator()
      guard await iterator.next() != nil else { return }
      ServiceManager.stopping()
      server.requestStop()
    }
    try await server.waitUntilStopped()
  }

  private static func end(_ code: Int32, _ reason: String) -> Never {
    lines.finish(reason)
    exit(code)
  }

  private static var usage: String {
    let keys = ConfigurationKey.allCases.map { "  \($0.flag) VALUE   (or \($0.variable))" }
    return """
      kvnode: run one node of a Quoin cluster

      usage: kvnode --config node.yaml
             kvnode --config node.yaml --check-config     validate it, and exit
             kvnode join TOKEN      join a TLS cluster; see kvnode join --help
             kvnode --version

      Examples:
        kvnode --config /etc/quoin/node.yaml
        kvnode join TOKEN --host 10.0.0.4

      Every setting in the configuration file is also a flag and an environment variable.
      Flags override the environment, which overrides the file:
      \(keys.joined(separator: "\n"))
      """
  }
}
