internal import ClientServices
internal import Credentials
internal import Determinism
internal import DurableFiles
internal import Glibc
internal import KeyValueStore
internal import Logging
internal import NIOCore
internal import NIOPosix

/// Propagates the cluster's users and its authentication on/off setting to the API services of
/// every thread. Confined to the replica loop.
///
/// Until a starting node learns the commit index from a leader, it has only the possibly outdated
/// auth table in its snapshot. A marker file therefore records that authentication was enabled; if
/// the file exists, authentication is required until the node has caught up.
final class AuthenticationState {
  private let services: ClientRequestDispatcher
  private let authenticator: UserAuthenticator
  private let workers: IOWorkerPool
  private let marker: String
  private let loop: any EventLoop
  private let log: Logger
  private var isMarked: Bool
  /// Each change of the marker waits for the previous one, so that the last one stands.
  private var markerWritten: EventLoopFuture<Void>
  private var isEnabled: Bool
  /// Whether this node's auth table is up to date. An outdated table is not trusted to turn
  /// authentication off.
  private var isUpToDate: Bool

  init(
    _ permissions: AuthTable, for services: ClientRequestDispatcher, workers: IOWorkerPool,
    directory: String, on loop: any EventLoop, log: Logger
  ) {
    self.services = services
    self.workers = workers
    self.loop = loop
    self.log = log
    marker = directory + "/users-sign-in"
    isMarked = access(marker, F_OK) == 0
    markerWritten = loop.makeSucceededVoidFuture()
    isUpToDate = !isMarked
    isEnabled = permissions.isEnabled
    authenticator = UserAuthenticator(for: services, on: loop, cache: workers.credentials)
    publish(permissions)
  }

  func start() {
    guard !isUpToDate else { return }
    services.synchronize(timeout: .seconds(60)) { [weak self] result in
      guard let self else { return }
      guard case .success = result else {
        loop.assumeIsolated().scheduleTask(in: .milliseconds(200)) { [weak self] in self?.start() }
        return
      }
      isUpToDate = true
      publish(nil)
      updateMarker()
    }
  }

  func update(_ permissions: AuthTable) {
    isEnabled = permissions.isEnabled
    publish(permissions)
    updateMarker()
  }

  func stop() { workers.credentials.stop() }

  /// Sends the auth state to every I/O thread ahead of any later reply, so that a thread that has
  /// seen a write's reply also has the users as of that write.
  /// - Parameter permissions: Nil if the table is unchanged.
  private func publish(_ permissions: AuthTable?) {
    let isRequired = isEnabled || !isUpToDate
    if let permissions { authenticator.update(permissions) }
    services.requiresAuthentication = isRequired
    workers.broadcast { worker in
      if let permissions { worker.authenticator?.update(permissions) }
      worker.services.requiresAuthentication = isRequired
    }
  }

  private func updateMarker() {
    guard isMarked != isEnabled, isEnabled || isUpToDate else { return }
    isMarked = isEnabled
    log.notice("authentication is \(isEnabled ? "enabled" : "disabled")")
    // Write the marker file on the thread pool, so that disk I/O does not block the event loop.
    markerWritten = markerWritten.flatMap { [marker, loop, log, isEnabled] in
      NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
        if isEnabled {
          try DurableFile.write([], to: marker, mode: 0o600)
        } else {
          try DurableFile.remove(marker)
        }
      }.recover { log.error("\($0); that file records whether authentication is enabled") }
    }
  }
}
