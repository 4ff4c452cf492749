import CBuildInfo
import CCrashReport
import CHeap
import CProcess
import ChildProcesses
import FoundationEssentials
import Glibc
import Logging
import NodeConfig
import ProcessSupport
import QuoinServer
import Synchronization

/// `kvnode`: runs one node of a cluster. Exits with 0 after a clean stop, 2 for an invalid
/// configuration, and 1 if it cannot start or continue. The last line on standard error gives the
/// cause and the next step.
@main
enum KVNode {
  // Logging must not block the event loop when the log's reader is slow.
  private static let logWriter = BackgroundLogWriter(program: "kvnode")
  private static let checkFlag = "--check-config"

  static func main() async {
    // A write to a closed connection must fail rather than kill the process.
    signal(SIGPIPE, SIG_IGN)
    // Likewise, a write beyond `ulimit -f` must fail with EFBIG, which names the cause.
    signal(SIGXFSZ, SIG_IGN)
    process_ignore_reload_signals()
    crash_report_install()
    ProcessMetadata.recordStartTime()
    if CommandLine.arguments.dropFirst().first == "join" { join() }
    if CommandLine.arguments.contains(where: { $0 == "--help" || $0 == "-h" }) {
      return print(usage)
    }
    if CommandLine.arguments.dropFirst() == ["--version"] {
      return print("kvnode " + String(cString: build_version()))
    }
    var configuration: NodeConfiguration
    do throws(ConfigurationError) {
      configuration = try NodeConfiguration.load(
        CommandLine.arguments.filter { $0 != checkFlag },
        environment: ProcessInfo.processInfo.environment)
    } catch {
      terminate(2, "kvnode: \(error)")
    }
    // From here on, memory holds private keys and the store.
    if configuration.allowsCoreDumps { crash_dumps_enable() } else { crash_dumps_disable() }
    if CommandLine.arguments.contains(checkFlag) {
      do {
        try RootPrivilegeDropper.impersonate(configuration)
        try configuration.check()
      } catch {
        terminate(2, "kvnode: \(error)")
      }
      configuration.warnings.forEach(warn)
      return print("the configuration is valid")
    }
    configuration.version = String(cString: build_version())
    configuration.processMetrics = HeapStatistics.write
    configuration.purgeHeap = HeapStatistics.purge
    configuration.setCodeLocked = { code_set_locked($0) }
    code_raise_lock_limit()
    ChildProcess.isOutputBlocked.withLock { $0 = { logWriter.isBlocked } }
    do {
      try RootPrivilegeDropper.dropPrivileges(configuration) { warn($0) }
      FileDescriptorLimit.raiseLimit()
      try FileDescriptorLimit.check(for: configuration)
      FileDescriptorLimit.growTable(for: configuration)
      try await run(configuration)
    } catch {
      terminate(1, "kvnode: \(error)")
    }
    logWriter.finish()
  }

  /// Replaces this process with `kvctl member join`, which joins the cluster and then starts
  /// kvnode.
  private static func join() -> Never {
    let command = ["kvctl", "member"] + CommandLine.arguments.dropFirst()
    let arguments = command.map { strdup($0) } + [nil]
    if let sibling = ExecutableLocator.sibling("kvctl") { execv(sibling, arguments) }
    execvp("kvctl", arguments)
    terminate(
      1, "kvnode: join requires kvctl, which was not found in kvnode's directory or in PATH")
  }

  private static func run(_ configuration: NodeConfiguration) async throws {
    let format = configuration.logFormat
    LoggingSystem.bootstrap { NodeLogHandler(label: $0, format: format, stream: logWriter) }
    // Trap the signals before starting the server, so that a signal during startup causes a clean
    // shutdown afterwards.
    let signals = await ShutdownSignals()
    // Keep the signals trapped until this function returns, so that a second signal cannot
    // interrupt the shutdown.
    defer { withExtendedLifetime(signals) {} }
    let server = try await Server(configuration, logger: nil, ownsProcess: true)
    SystemdNotifier.notifyReady(on: server.eventLoops)
    Task {
      await signals.wait()
      SystemdNotifier.notifyStopping()
      server.requestStop()
    }
    try await server.waitUntilStopped()
  }

  /// Waits briefly for the output, because an exec or exit would discard a buffered line.
  private static func warn(_ warning: String) { logWriter.finish("kvnode: \(warning)") }

  private static func terminate(_ code: Int32, _ reason: String) -> Never {
    logWriter.finish(reason)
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
