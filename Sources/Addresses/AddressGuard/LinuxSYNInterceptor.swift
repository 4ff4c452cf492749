import GuardCore
import LinuxNetwork
import NetworkTypes

/// The production `SYNInterceptor`. Not thread-safe.
final class LinuxSYNInterceptor: SYNInterceptor {
  private let ruleset: GuardRuleset?
  private let sockets: SYNCapture

  init(_ ruleset: GuardRuleset?) throws(NetworkError) {
    self.ruleset = ruleset
    sockets = try SYNCapture()
  }

  func capture(_ addresses: [IPAddress]) throws(HostNetworkError) {
    do { try sockets.capture(addresses) } catch { throw HostNetworkError(error) }
  }

  func block(_ addresses: [IPAddress]) throws(HostNetworkError) {
    do { try ruleset?.blockSYNs(to: addresses) } catch { throw HostNetworkError(error) }
  }

  func read() throws(HostNetworkError) -> (frames: [CapturedSYN?], hasMore: Bool) {
    do {
      let (frames, hasMore) = try sockets.read()
      let syns = frames.map { syn, link in
        syn.map { CapturedSYN($0.flow, link: link, sender: $0.sender, packet: $0.packet) }
      }
      return (syns, hasMore)
    } catch { throw HostNetworkError(error) }
  }

  func relay(_ syn: CapturedSYN, to holder: HardwareAddress, on link: HostObservation.Link)
    throws(HostNetworkError)
  {
    guard let hardware = link.hardware else { return }
    do {
      try sockets.send(syn.packet, of: syn.flow, to: holder, from: (link.index, hardware))
    } catch { throw HostNetworkError(error) }
  }

  func tickleClient(of syn: CapturedSYN, on link: HostObservation.Link) throws(HostNetworkError) {
    guard let hardware = link.hardware, ruleset?.isClosed(syn.flow.local) != true else { return }
    do { try sockets.tickle(syn.flow, via: syn.sender, from: (link.index, hardware)) } catch {
      throw HostNetworkError(error)
    }
  }

  func tickleLocalClients(of addresses: [IPAddress]) throws(HostNetworkError) {
    do { try TCPConnections.tickleLocalClients(of: Set(addresses)) } catch {
      throw HostNetworkError(error)
    }
  }
}
