package import ClientServices
package import NIOCore
internal import NIOHTTP2

extension EtcdServer {
  /// Installs the gRPC handlers on a connection whose next bytes are the HTTP/2 preface.
  /// - Parameter credential: The name in the client's certificate, if any.
  @discardableResult
  package func serve(_ channel: any Channel, _ credential: Credential? = nil) throws
    -> any DrainableConnection
  {
    startTimer()
    var connection = NIOHTTP2Handler.ConnectionConfiguration()
    connection.initialSettings = [
      HTTP2Setting(parameter: .maxConcurrentStreams, value: Limits.streams),
      HTTP2Setting(parameter: .initialWindowSize, value: Limits.streamWindow),
    ]
    // Relax NIO's control-frame rate limit, which would mistake a busy client's pings for a flood.
    // `GRPCConnection` enforces its own ping budget instead.
    connection.controlFrameRateLimit.maximumCount = Limits.streams
    connection.controlFrameRateLimit.windowLength = .microseconds(100)
    connection.maximumBufferedControlFrames = Limits.controlFrames
    // Disable NIO's header and content-length validation. Those checks exist to protect proxies
    // that translate to HTTP/1.1. They are unnecessary here, because this server only compares a
    // few headers, and gRPC messages carry their own lengths.
    connection.headerBlockValidation = .disabled
    connection.contentLengthValidation = .disabled
    var stream = NIOHTTP2Handler.StreamConfiguration()
    stream.streamResetFrameRateLimit.maximumCount = Limits.resets
    let calls = GRPCConnection(self, credential)
    try channel.pipeline.syncOperations.addHandlers([
      NIOHTTP2Handler(
        mode: .server, connectionConfiguration: connection, streamConfiguration: stream),
      calls,
    ])
    return calls
  }
}
