import QuoinServer
import ServiceLifecycle

/// Runs the node until a signal stops it, and keeps systemd informed.
struct ServerService: Service {
  let configuration: NodeConfiguration

  func run() async throws {
    let server = try await Server(configuration, logger: nil, ownsProcess: true)
    ServiceManager.serving(on: server.eventLoop)
    try await withGracefulShutdownHandler {
      try await server.waitUntilStopped()
    } onGracefulShutdown: {
      ServiceManager.stopping()
      server.requestStop()
    }
  }
}
