internal import AdminSupport
internal import KeyValueClient
internal import NIOCore
internal import NIOPosix

/// The address under which others see this machine.
enum OwnAddress {
  /// The one that leads to `place`: the kernel chooses it, and nothing is sent.
  static func toward(_ place: Endpoint) async throws(CommandFailure) -> String {
    do {
      let channel = try await DatagramBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .connect(host: place.host, port: Int(place.port)).get()
      defer { channel.close(promise: nil) }
      if let own = channel.localAddress?.ipAddress { return own }
    } catch {}
    throw CommandFailure("no way leads to \(place): name this machine's address with --host")
  }
}
