package import ClientProtocol
internal import Glibc
package import NIOCore
internal import NIOPosix
import NameResolution
internal import NetworkTypes
package import RaftTypes

/// Tests the network between this host and one member. The kernels at both ends do the measuring,
/// so the load on either process does not count.
package struct PathProbe: Sendable {
  private let member: Member
  private let roundTripLimit: Duration?
  /// - Parameter roundTripLimit: nil if the member may be far away.
  package init(to member: Member, roundTripLimit: Duration?) {
    (self.member, self.roundTripLimit) = (member, roundTripLimit)
  }

  package func run(on loop: any EventLoop) async -> [HostCheck] {
    async let client = connect("client_port", to: member.clientAddress, on: loop) { _ in [] }
    var peer: [HostCheck] = []
    // Repeat a slow measurement, so that one delayed packet is not reported as a slow network.
    for _ in 0..<Limits.roundTripAttempts {
      peer = await connect(HostCheck.peerPort, to: member.peerAddress, on: loop, then: measure)
      guard peer.compactMap(\.code) == [.networkSlow] else { break }
    }
    return await peer + client
  }

  private func connect(
    _ name: String, to address: String, on loop: any EventLoop,
    then next: (any Channel) async -> [HostCheck]
  ) async -> [HostCheck] {
    let target = "the \(name.prefix { $0 != "_" }) port of \(member.id), \(address)"
    do {
      let parsed = try HostPort(parsing: address)
      let channel = try await ClientBootstrap(group: loop).connectTimeout(Limits.connectTimeout)
        .resolving(parsed.host, port: parsed.port, on: loop)
        .connect(host: parsed.host, port: Int(parsed.port)).get()
      defer { channel.close(promise: nil) }
      return await [HostCheck(name, "connects to \(target)", peer: member.id)] + next(channel)
    } catch {
      let message = "cannot connect to \(target): \(Self.cause(of: error))"
      return [HostCheck(name, message, failure: .portClosed, peer: member.id)]
    }
  }

  private static func cause(of error: any Error) -> String {
    let failure = error as? NIOConnectionError
    if failure?.connectionErrors.isEmpty == true { return "the name does not resolve" }
    let error = failure?.connectionErrors.first?.error ?? error
    if case .connectTimeout? = error as? ChannelError {
      return "no response; the host is off, or a firewall drops the packets"
    }
    guard let code = (error as? IOError)?.errnoCode else { return "\(error)" }
    guard code == ECONNREFUSED else { return String(cString: strerror(code)) }
    return "refused; the node is stopped, or a firewall rejects the connection"
  }

  private func measure(_ channel: any Channel) async -> [HostCheck] {
    guard let socket = channel as? any SocketOptionProvider,
      let info = try? await socket.getTCPInfo().get()
    else { return [] }
    let time = Duration.microseconds(info.tcpi_rtt)
    let limit = roundTripLimit.map { "; the profile allows \($0.millisecondsText)" } ?? ""
    let roundTrip = HostCheck(
      "round_trip", "has a round trip of \(time.millisecondsText) to \(member.id)\(limit)",
      failure: time > roundTripLimit ?? time ? .networkSlow : nil, peer: member.id)
    // Exactly one full segment, because a virtual link may pass several as one oversized packet.
    let size = min(Int(info.tcpi_snd_mss), Limits.segmentBytes)
    channel.writeAndFlush(ByteBuffer(repeating: 0, count: size), promise: nil)
    let deadline = ContinuousClock.now + Limits.segmentTimeout + time * 2
    // The member closes the connection when it gets the segment.
    while channel.isActive, ContinuousClock.now < deadline {
      try? await Task.sleep(for: .milliseconds(10))
    }
    let isLost = (try? await socket.getTCPInfo().get().tcpi_unacked) ?? 0 > 0
    // If nothing is unacknowledged but the connection is open, the MTU test is inconclusive: either
    // the member is frozen, or the segment was never sent.
    guard isLost || !channel.isActive else { return [roundTrip] }
    let outcome = "reaches \(member.id)" + (isLost ? " with small packets, but not" : "")
    return [
      roundTrip,
      HostCheck(
        "path_mtu", "\(outcome) with a segment of \(size) bytes",
        failure: isLost ? .pathMTU : nil, peer: member.id),
    ]
  }
}
