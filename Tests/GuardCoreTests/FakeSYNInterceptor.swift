import GuardCore
import NetworkTypes

final class FakeSYNInterceptor: SYNInterceptor {
  private(set) var captured: [IPAddress] = []
  private(set) var blocked: [IPAddress] = []
  private(set) var relayed: [(port: UInt16, holder: HardwareAddress)] = []
  private(set) var tickled: [UInt16] = []
  private(set) var tickledLocally: [IPAddress] = []
  private var queue: ArraySlice<CapturedSYN> = []
  var isFailing = false

  func deliver(_ syn: CapturedSYN) { if captured.contains(syn.flow.local) { queue.append(syn) } }

  func capture(_ addresses: [IPAddress]) throws(HostNetworkError) {
    if isFailing { throw HostNetworkError("no capture") }
    captured = addresses
    if addresses.isEmpty { queue = [] }
  }

  func block(_ addresses: [IPAddress]) throws(HostNetworkError) {
    if isFailing { throw HostNetworkError("no block") }
    blocked = addresses
  }

  func read() -> (frames: [CapturedSYN?], hasMore: Bool) {
    let frames = Array(queue.prefix(100))
    queue.removeFirst(frames.count)
    return (frames, !queue.isEmpty)
  }

  func relay(_ syn: CapturedSYN, to holder: HardwareAddress, on link: HostObservation.Link) {
    relayed.append((syn.flow.remotePort, holder))
  }

  func tickleClient(of syn: CapturedSYN, on link: HostObservation.Link) {
    tickled.append(syn.flow.remotePort)
  }

  func tickleLocalClients(of addresses: [IPAddress]) { tickledLocally += addresses }
}
