public import Logging
import NIOConcurrencyHelpers
package import NIOCore
import NodeConfig
import RaftTypes

/// One node of a cluster, running in this process.
///
/// The node runs until `stop()` is called or it fails, whether or not this object is retained. It
/// installs no signal handlers, and leaves resource limits and the logging system alone.
public final class Server: Sendable {
  /// The address for clients, as `host:port`.
  public let endpoint: String
  let service: NodeRunner
  private let task: Task<Void, any Error>
  private let isFinished = NIOLockedValueBox(false)

  /// Starts a node, and returns once it listens. It serves requests once there is a leader.
  ///
  /// A node never creates a cluster: on an empty directory it waits to be added to one. Create one
  /// with `kvctl cluster init` or `EmbeddedCluster`.
  ///
  /// - Parameters:
  ///   - configurationFile: the path of a node.yaml. Environment variables are not read.
  ///   - settings: keys of node.yaml, such as `"listen.client"`, which override the file.
  ///   - logger: used as it is. The default is a new logger with the level `log.level`.
  /// - Throws: if the configuration is invalid, the data directory is locked or corrupt, or an
  ///   address is in use. Nothing keeps running then.
  public static func start(
    configurationFile: String, settings: [String: String] = [:], logger: Logger? = nil
  ) async throws -> Server {
    let values = try ConfigurationValues(file: configurationFile, settings: settings)
    let configuration = try NodeConfiguration(values)
    try RootPrivilegeDropper.check(configuration)
    return try await Server(configuration, logger: logger, ownsProcess: false)
  }

  /// Starts a node.
  /// - Parameter ownsProcess: Pass true if the process exits when the node stops. Shutdown then
  ///   does not wait for the node's worker threads.
  package init(_ configuration: NodeConfiguration, logger: Logger?, ownsProcess: Bool) async throws
  {
    ProcessMetadata.recordStartTime()
    var standard: Logger {
      var log = Logger(label: "node \(configuration.id.number)")
      log.logLevel = configuration.logLevel
      return log
    }
    endpoint = configuration.client.description
    let log = logger ?? standard
    for warning in configuration.warnings { log.warning("\(warning)") }
    service = NodeRunner(configuration, log: log, ownsProcess: ownsProcess)
    let running = try await service.start()
    task = Task { [isFinished] in
      defer { isFinished.withLockedValue { $0 = true } }
      try await running.value
    }
  }

  /// Stops the node. A leader transfers its leadership first.
  ///
  /// This method returns only after the node's threads, ports and directory lock are released, even
  /// if the calling task is cancelled. The node can then be started again. It is safe to call this
  /// more than once.
  ///
  /// - Throws: The node's fatal error, if it failed.
  public func stop() async throws {
    requestStop()
    try await task.value
  }

  /// Waits until the node has stopped and released its resources.
  ///
  /// - Throws: the error with which the node has failed, such as a disk error, or
  ///   `CancellationError` if the task is cancelled. Cancellation does not stop the node.
  public func waitUntilStopped() async throws {
    let (events, continuation) = AsyncStream.makeStream(of: Never.self)
    Task { [task] in
      _ = await task.result
      continuation.finish()
    }
    for await _ in events {}
    try Task.checkCancellation()
    try await task.value
  }

  /// Begins a clean stop, without waiting for it.
  package func requestStop() { service.requestStop() }

  /// The node serves clients only while all of these run.
  package var eventLoops: [any EventLoop] { service.loops.all }

  var hasStopped: Bool { isFinished.withLockedValue { $0 } }
}
