import Foundation
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import TestTraits
import Testing

@testable import Certificates

/// NIOSSL's client cannot resume a session, so these tests run `openssl s_client`.
@Suite("Resumed sessions", .serialized, .realTime, .timeLimit(.minutes(2)))
struct SessionResumptionTests {
  private final class Responder: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      context.writeAndFlush(NIOAny(ByteBuffer(string: "was served\n")), promise: nil)
      context.close(promise: nil)
    }
  }

  private func listen(_ node: NodeCertificates) async throws -> any Channel {
    try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let scheduler = HandshakeScheduler(on: channel.eventLoop)
          try channel.pipeline.syncOperations.addHandlers(
            node.makeClientPortHandler(named: "tls", scheduler: scheduler), Responder())
        }
      }.bind(host: "127.0.0.1", port: 0).get()
  }

  private func request(
    _ server: any Channel, in directory: String, _ options: String
  ) async throws -> (isResumed: Bool, isServed: Bool) {
    let port = try #require(server.localAddress?.port)
    let command = """
      cd \(directory) && echo get | openssl s_client -ign_eof -connect 127.0.0.1:\(port) \
      -cert user.pem -cert_chain issuing.pem -key user.pem \(options) >output 2>&1
      """
    let process = Process()
    (process.executableURL, process.arguments) = (URL(filePath: "/bin/sh"), ["-c", command])
    try await withCheckedThrowingContinuation { (exit: CheckedContinuation<Void, any Error>) in
      process.terminationHandler = { _ in exit.resume() }
      do { try process.run() } catch { exit.resume(throwing: error) }
    }
    let output = try String(contentsOfFile: directory + "/output", encoding: .utf8)
    try #require(output.contains("CONNECTED"), "\(output)")
    return (output.contains("Reused, TLS"), output.contains("was served"))
  }

  @Test(
    "a session resumes until its chain expires, and a full handshake then takes over",
    arguments: ["-tls1_2", "-tls1_3"], ClientChainFixture.Link.allCases)
  func expiry(version: String, of link: ClientChainFixture.Link) async throws {
    let fixture = try ClientChainFixture(short: link)
    let (data, end) = (fixture.data, fixture.start + ClientChainFixture.day)
    try SecretFile.write(
      fixture.user.chainText + fixture.user.keyText, to: data + "/user.pem", isSecret: true)
    try SecretFile.write(fixture.intermediate.chainText, to: data + "/issuing.pem", isSecret: false)
    let now = NIOLockedValueBox(fixture.start)
    let node = try fixture.makeNode { now.withLockedValue { $0 } }
    let server = try await listen(node)
    defer { withExtendedLifetime(fixture) { server.close(promise: nil) } }
    let resume = "\(version) -sess_in session"

    #expect(try await request(server, in: data, "\(version) -sess_out session") == (false, true))
    _ = node.refresh(since: nil, at: end - 2)
    #expect(try await request(server, in: data, resume) == (true, true))
    now.withLockedValue { $0 = end }
    #expect(try await !request(server, in: data, resume).isServed)
    _ = node.refresh(since: nil, at: end)
    // To BoringSSL the chain is still valid, like that of a client with a renewed certificate.
    now.withLockedValue { $0 = fixture.start }
    #expect(try await request(server, in: data, resume) == (false, true))
  }
}
