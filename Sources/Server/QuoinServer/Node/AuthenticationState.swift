internal import ClientServices
internal import Credentials
internal import Determinism
internal import Foundation
internal import Glibc
internal import KeyValueStore
internal import Logging
internal import NIOCore
internal import NIOPosix

/// Keeps the services in step with the cluster's users, and with whether authentication is enabled.
///
/// A starting node knows only the users in its snapshot until a leader tells it how much of its log
/// is committed. So a marker file records that authentication was enabled, and then it stays
/// required until the node has caught up.
final class AuthenticationState {
  private let services: Services
  private let authenticator: UserAuthenticator
  private let marker: String
  private let loop: any EventLoop
  private let log: Logger
  private var isMarked: Bool
  private var isEnabled: Bool
  /// Whether the auth table is recent enough to be trusted if it shows authentication as disabled.
  private var isUpToDate: Bool

  init(
    _ permissions: AuthTable, for services: Services, directory: String, on loop: any EventLoop,
    log: Logger
  ) {
    self.services = services
    self.loop = loop
    self.log = log
    marker = directory + "/users-sign-in"
    isMarked = access(marker, F_OK) == 0
    isUpToDate = !isMarked
    isEnabled = permissions.isEnabled
    authenticator = UserAuthenticator(on: loop) {
      UInt64(max(0, Date().timeIntervalSince1970) * 1000)
    }
    authenticator.update(permissions)
    services.authenticator = authenticator
    services.requiresAuthentication = permissions.isEnabled || isMarked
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
      publish()
    }
  }

  func update(_ permissions: AuthTable) {
    authenticator.update(permissions)
    isEnabled = permissions.isEnabled
    publish()
  }

  func stop() { authenticator.stop() }

  private func publish() {
    services.requiresAuthentication = isEnabled || !isUpToDate
    guard isMarked != isEnabled, isEnabled || isUpToDate else { return }
    isMarked = isEnabled
    log.notice("authentication is \(isEnabled ? "enabled" : "disabled")")
    // The disk must not hold up the event loop.
    NIOThreadPool.singleton.submit { [marker, log, isEnabled] _ in
      guard !Self.write(marker, isEnabled) else { return }
      log.error(
        """
        cannot write \(marker), which records whether authentication is enabled: \
        \(String(cString: strerror(errno)))
        """)
    }
  }

  private static func write(_ marker: String, _ isEnabled: Bool) -> Bool {
    guard isEnabled else { return unlink(marker) == 0 || errno == ENOENT }
    let file = open(marker, O_CREAT | O_WRONLY | O_CLOEXEC, 0o600)
    guard file >= 0 else { return false }
    defer { close(file) }
    return fsync(file) == 0
  }
}
