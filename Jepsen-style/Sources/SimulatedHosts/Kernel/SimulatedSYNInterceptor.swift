import GuardCore
import NetworkTypes

/// Records which addresses refuse new connections. TCP handshakes are not modeled, so there are no
/// SYNs to capture.
final class SimulatedSYNInterceptor: SYNInterceptor {
  private(set) var blocked: [IPAddress] = []

  func block(_ addresses: [IPAddress]) { blocked = addresses }
  func capture(_ addresses: [IPAddress]) {}
  func read() -> (frames: [CapturedSYN?], hasMore: Bool) { ([], false) }
  func relay(_ syn: CapturedSYN, to holder: HardwareAddress, on link: HostObservation.Link) {}
  func tickleClient(of syn: CapturedSYN, on link: HostObservation.Link) {}
  func tickleLocalClients(of addresses: [IPAddress]) {}
}
